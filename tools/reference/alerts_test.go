package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
)

const (
	alertRules = "deploy/prometheus/alerts.yml"
	alertGuide = "docs/guide/alerts.md"
	// alertRecipes has the alternative alert expressions that the guide offers, so that promtool can test them.
	alertRecipes = "deploy/prometheus/recipes.yml"
)

// An alert on a metric that does not exist never fires, and Prometheus does not complain.
func TestAlerts_NameMetricsThatExist(t *testing.T) {
	served, err := scrape()
	check(t, err)
	rules := read(t, alertRules)
	expressions := found(`(?m)^ +expr: (.*)$`, rules)
	if alerts := found(`- alert: (\w+)`, rules); len(expressions) == 0 || len(expressions) != len(alerts) {
		t.Fatalf("%d expressions for %d alerts", len(expressions), len(alerts))
	}
	expressions = append(expressions, found("(?m)\\| `([^`]* > [^`]*)` \\|$", read(t, alertGuide))...)
	expressions = append(expressions, foldedExpressions(read(t, alertRecipes))...)
	for _, expression := range expressions {
		// A word before a parenthesis is a function. "up" is Prometheus's own metric.
		names := slices.DeleteFunc(found(`\b(up\b|[a-z]+_\w+\(?)`, expression), func(w string) bool { return strings.HasSuffix(w, "(") })
		if len(names) == 0 {
			t.Errorf("%s names no metric on its first line", expression)
		}
		for _, name := range names {
			if name != "up" && served[name] == nil {
				t.Errorf("%s: no broker serves %s", expression, name)
			}
		}
	}
}

// A finding that names a missing rule would raise no alert at all.
func TestAlerts_CoverEveryFindingOfABroker(t *testing.T) {
	rules := found(`- alert: (\w+)`, read(t, alertRules))
	for k := range finding.Kinds {
		if k.Alert != "" && !slices.Contains(rules, k.Alert) {
			t.Errorf("%s names %s, which %s lacks", k, k.Alert, alertRules)
		}
	}
}

func TestAlerts_GuideExplainsEach(t *testing.T) {
	rules, rows := found(`- alert: (\w+)`, read(t, alertRules)), found("(?m)^\\| `(Holdfast\\w+)` \\|", read(t, alertGuide))
	if !slices.Equal(rules, rows) {
		t.Errorf("%s has\n%v\nand %s has\n%v", alertRules, rules, alertGuide, rows)
	}
}

func TestAlerts_TheGuidesRecipesAreTheTestedOnes(t *testing.T) {
	tested, shown := foldedExpressions(read(t, alertRecipes)), foldedExpressions(read(t, "docs/guide/groups.md"))
	if len(shown) == 0 || !slices.Equal(tested, shown) {
		t.Errorf("%s has\n%q\nand the guide has\n%q", alertRecipes, tested, shown)
	}
}

// foldedExpressions returns the multi-line `expr: >` expressions of a YAML text, each joined into one line.
func foldedExpressions(text string) (list []string) {
	for _, lines := range found(`expr: >\n((?: +.* > .*\n)+)`, text) {
		list = append(list, strings.Join(strings.Fields(lines), " "))
	}
	return list
}

// found returns the first capture group of every match of pattern in text.
func found(pattern, text string) (groups []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		groups = append(groups, m[1])
	}
	return groups
}
