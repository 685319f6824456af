package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	alertRules = "deploy/prometheus/alerts.yml"
	alertGuide = "docs/guide/alerts.md"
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
	for _, expression := range expressions {
		// A word before a bracket is a function. "up" is Prometheus's own.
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

func TestAlerts_GuideExplainsEach(t *testing.T) {
	rules, rows := found(`- alert: (\w+)`, read(t, alertRules)), found("(?m)^\\| `(Holdfast\\w+)` \\|", read(t, alertGuide))
	if !slices.Equal(rules, rows) {
		t.Errorf("%s has\n%v\nand %s has\n%v", alertRules, rules, alertGuide, rows)
	}
}

// found is the first group of every match.
func found(pattern, text string) (groups []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		groups = append(groups, m[1])
	}
	return groups
}
