package main

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/cluster/finding"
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
	recorded := found(`- record: (\S+)`, rules)
	if alerts := found(`- (?:alert|record): (\w+)`, rules); len(expressions) == 0 || len(expressions) != len(alerts) {
		t.Fatalf("%d expressions for %d alerts", len(expressions), len(alerts))
	}
	expressions = append(expressions, found("(?m)\\| `([^`]* > [^`]*)` \\|$", read(t, alertGuide))...)
	expressions = append(expressions, foldedExpressions(read(t, alertRecipes))...)
	for _, expression := range expressions {
		// A word before a parenthesis is a function. "up" is Prometheus's own metric.
		names := slices.DeleteFunc(found(`\b(up\b|job:[\w:]+|[a-z]+_\w+\(?)`, expression),
			func(w string) bool { return strings.HasSuffix(w, "(") })
		if len(names) == 0 {
			t.Errorf("%s names no metric on its first line", expression)
		}
		for _, name := range names {
			if name != "up" && served[name] == nil && !slices.Contains(recorded, name) {
				t.Errorf("%s: no broker serves %s", expression, name)
			}
		}
	}
}

// decidedElsewhere has the rules that stand for a finding, but read another metric, for its labels or because they
// must fire without a controller. The broker sets that metric from the same state as the finding.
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
	"HoldfastBrokerDown": "up{", "HoldfastBrokerNotReady": "holdfast_ready", "HoldfastLinkBroken": "holdfast_broker_link_broken",
	"HoldfastNoController":      "kafka_controller_kafkacontroller_activecontrollercount",
	"HoldfastPartitionsOffline": "kafka_controller_kafkacontroller_offlinepartitionscount",
	"HoldfastWritesRefused":     "kafka_server_replicamanager_underminisrpartitioncount",
	"HoldfastEvictionStuck":     "holdfast_tier_stuck_partitions", "HoldfastEvictedReadsFail": "holdfast_tier_unreadable_partitions",
	"HoldfastProducerDropsRecords": "holdfast_producer_dropped_records",
	"HoldfastDiskFilling":          "holdfast_storage_free_bytes", // It fires at 85 %, and health warns at 90 %.
}

// ownThresholds has the rules that decide by themselves.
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

// kindsNamedIn returns the codes of the kinds that the source files of some packages name.
func kindsNamedIn(t *testing.T, packages ...string) map[string]bool {
	source := func(pkg string) (text string) {
		files, err := filepath.Glob(filepath.Join(root, "internal", pkg, "*.go"))
		check(t, err)
		for _, file := range files {
			if !strings.HasSuffix(file, "_test.go") {
				text += read(t, filepath.Join("internal", pkg, filepath.Base(file)))
			}
		}
		return text
	}
	codes, named := map[string]string{}, map[string]bool{}
	declaration := regexp.MustCompile(`(\w+) = \w+\.declare\(Kind\{Code: "([a-z-]+)"`)
	for _, m := range declaration.FindAllStringSubmatch(source("cluster/finding"), -1) {
		codes[m[1]] = m[2]
	}
	for _, pkg := range packages {
		for _, name := range found(`\bfinding\.(\w+)`, source(pkg)) {
			named[codes[name]] = true
		}
	}
	return named
}

func TestAlerts_EveryWarningAndProblemHasOneOrAReason(t *testing.T) {
	rules := ruleExpressions(t)
	ofController := kindsNamedIn(t, "serving/diagnosis", "cluster/healthcheck", "copying/archivestatus", "copying/mirrorstatus")
	for k := range finding.Kinds {
		for _, s := range append([]finding.Severity{k.Severity}, k.Others...) {
			rule := k.New("").As(s).Alert()
			metric := fmt.Sprintf("holdfast_findings{alert=%q}", rule)
			if k.Check == "" {
				metric = fmt.Sprintf("job:holdfast_cluster_findings:max{alert=%q}", rule)
			}
			switch {
			case s == finding.Passing, rule == "" && k.NoAlert != "":
			case !strings.Contains(rules[rule], cmp.Or(decidedElsewhere[rule], metric)):
				t.Errorf("%s (%s) needs a rule %q that fires on %s, or a reason in NoAlert", k, s, rule, metric)
			case k.Check == "" && decidedElsewhere[rule] == "" && !ofController[k.Code] && k != finding.Unclassified:
				t.Errorf("no broker decides %s, so its alert cannot fire: decide it in package diagnosis, or give a reason in NoAlert", k)
			}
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
