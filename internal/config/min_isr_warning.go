package config

import (
	"cmp"
	"fmt"
	"strconv"
)

// NeedsAllReplicas reports whether a partition with several replicas and this min ISR stops accepting writes when
// any one of its brokers stops.
func NeedsAllReplicas(minISR, factor int) bool { return factor > 1 && minISR >= factor }

// MinISRWarning returns a warning if the min ISR requires all replicas to be in sync, and "" otherwise or for a
// single replica. `what` names the operations that would stop during a broker restart.
func MinISRWarning(minISR, factor int, what string) string {
	if !NeedsAllReplicas(minISR, factor) {
		return ""
	}
	return fmt.Sprintf("all %d replicas must be in sync, so %s stop whenever one of their brokers restarts; with %d replicas they go on",
		factor, what, minISR+1)
}

// warnMinISR adds MinISRWarning to the finding `f` if the finding is about an accepted replication factor or min
// ISR setting. `final` returns the final value of a setting, as in unsafeCost.
func warnMinISR(f *Finding, final func(string) string) {
	number := func(key string) int {
		// The result is 0 if the setting is unset or invalid. An invalid setting has its own finding.
		n, _ := strconv.Atoi(final(key))
		return n
	}
	byDefault := Topic{MinISR: number(MinISRKey), MinISRBounded: true}
	topics := cmp.Or(number("default.replication.factor"), 3)
	offsets := cmp.Or(number("offsets.topic.replication.factor"), topics)
	transactions := max(number("transaction.state.log.replication.factor"), offsets)
	warn := func(minISR, factor int, what string) {
		if text := MinISRWarning(max(minISR, byDefault.EffectiveMinISR(factor)), factor, what); text != "" {
			f.Text = "warning: " + text
		}
	}
	switch f.Key {
	case "default.replication.factor", MinISRKey:
		warn(0, topics, "writes to new topics")
	case "offsets.topic.replication.factor":
		warn(0, offsets, "the commits of consumer groups")
	case "transaction.state.log.replication.factor":
		warn(0, transactions, "transactions")
	case "transaction.state.log.min.isr":
		if number(f.Key) <= 1 {
			f.Verdict, f.Text = VerdictIgnored, "it counts only where it is more than the topic would have by min.insync.replicas"
			return
		}
		warn(number(f.Key), transactions, "transactions")
	}
}
