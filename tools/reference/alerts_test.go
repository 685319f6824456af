package main

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/ops/archivestatus"
)

const (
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

// decidedElsewhere has the rules that stand for a finding of a broker, but read a metric other than holdfast_findings,
// mostly for its labels. The broker sets that metric from the same state as the finding.
var decidedElsewhere = map[string]string{
	"HoldfastRecordsLost": "holdfast_losses_unaccepted", "HoldfastTailSetAside": "holdfast_tails_unaccepted",
	"HoldfastDiskFailed": "holdfast_storage_failed", "HoldfastDiskFull": "holdfast_storage_full",
	"HoldfastDiskHangs": "holdfast_disk_hanging", "HoldfastBrokerDemoted": "holdfast_broker_demoted",
	"HoldfastPartitionsUnopened": "holdfast_unopened_partitions", "HoldfastCorruption": "holdfast_corrupt_segments",
	"HoldfastUnderReplicated":     "kafka_server_replicamanager_underreplicatedpartitions",
	"HoldfastUnreadRefusesWrites": "holdfast_unread_refusing_partitions", "HoldfastRetentionWaits": "holdfast_unread_kept_bytes",
	"HoldfastTransactionInDoubt": "holdfast_transactions_in_doubt", "HoldfastTransactionStuck": "holdfast_transactions_stuck",
	"HoldfastTransactionLong": "holdfast_transactions_long", "HoldfastTransactionsRefused": "holdfast_transaction_coordinators_refusing",
	"HoldfastRebalanceStorm": "holdfast_group_rebalance_storm", "HoldfastQueueStuck": "holdfast_queue_stuck_partitions",
}

// ownThresholds has the rules that stand for no finding, and so decide by themselves.
var ownThresholds = []string{"HoldfastDiskSlow", "HoldfastDiskFilling", "HoldfastOpenFiles", "HoldfastQueueOld"}

// ruleExpressions returns the expression of each alert rule, joined into one line.
func ruleExpressions(t *testing.T) map[string]string {
	all := map[string]string{}
	rule := regexp.MustCompile(`- alert: (\w+)\n(?: +#.*\n)* +expr: (.*(?:\n {10}.*)*)`)
	for _, m := range rule.FindAllStringSubmatch(read(t, alertRules), -1) {
		all[m[1]] = strings.Join(strings.Fields(m[2]), " ")
	}
	return all
}

func TestAlerts_FireOnWhatTheFindingsCodeHasDecided(t *testing.T) {
	all := ruleExpressions(t)
	for k := range finding.Kinds {
		if k.Alert == "" {
			continue
		}
		metric := cmp.Or(decidedElsewhere[k.Alert], fmt.Sprintf("holdfast_findings{alert=%q}", k.Alert))
		if !strings.Contains(all[k.Alert], metric) || slices.Contains(ownThresholds, k.Alert) {
			t.Errorf("%s stands for %s, so it must fire on %s alone: %s", k.Alert, k, metric, all[k.Alert])
		}
	}
}

// A threshold that a rule repeats drifts away from the one in the code.
func TestAlerts_RepeatNoThreshold(t *testing.T) {
	all := ruleExpressions(t)
	if rules := found(`- alert: (\w+)`, read(t, alertRules)); len(all) != len(rules) {
		t.Fatalf("%d expressions for %d rules", len(all), len(rules))
	}
	for name, expression := range all {
		allowed := []string{"> 0", "== 0", "== 1"}
		if name == "HoldfastTieredPartitionLarge" { // the client decides this finding, so no metric has the result
			allowed = []string{fmt.Sprint(">= ", archivestatus.FillWarning)}
		}
		for _, number := range found(`((?:[<>=]=?|[*/]) [0-9.]+)`, expression) {
			if !slices.Contains(allowed, number) && !slices.Contains(ownThresholds, name) {
				t.Errorf("%s has the threshold %q. Let the code of its finding decide, and fire on the result", name, number)
			}
		}
	}
}

func TestAlerts_ARuleWithoutItsCommentsIsRefused(t *testing.T) {
	rules := strings.Replace(read(t, alertRules), "# What to do:", "#", 1)
	if err := listAlerts(&page{}, rules); err == nil {
		t.Error("the list was written although a rule does not say what to do, want an error")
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
