// Package scripts lists the tools for which the compat container image has a script. Each script runs `holdfast
// compat NAME`.
package scripts

import (
	"maps"
	"slices"
)

// Kafka returns the sorted names of the Apache Kafka tools that have a script. Each script also exists with the
// suffix ".sh".
func Kafka() []string {
	all := []string{"kafka-broker-api-versions", "kafka-cluster", "kafka-console-consumer", "kafka-console-producer",
		"kafka-configs", "kafka-consumer-groups", "kafka-get-offsets", "kafka-storage", "kafka-topics"}
	all = slices.AppendSeq(all, maps.Keys(absent))
	slices.Sort(all)
	return all
}

// Confluent returns the names of the helpers from Confluent's images. Their scripts have no ".sh" variant.
func Confluent() []string { return []string{"cub", "dub"} }

// Instead returns the holdfast commands that replace a Kafka tool which is not emulated; isAbsent reports whether
// `tool` is such a tool. The list is empty if Holdfast lacks the feature.
func Instead(tool string) (commands []string, isAbsent bool) {
	commands, isAbsent = absent[tool]
	return slices.Clone(commands), isAbsent
}

var absent = map[string][]string{
	"connect-mirror-maker":             {"mirror create", "mirror standby", "mirror status"},
	"kafka-acls":                       {"acl"},
	"kafka-client-metrics":             nil,
	"kafka-console-share-consumer":     {"consume --share-group GROUP"},
	"kafka-consumer-perf-test":         {"bench"},
	"kafka-delegation-tokens":          nil,
	"kafka-delete-records":             {"topic trim"},
	"kafka-dump-log":                   {"log dump"},
	"kafka-e2e-latency":                {"bench"},
	"kafka-features":                   {"cluster upgrade", "upgrade-check"},
	"kafka-groups":                     {"group list"},
	"kafka-jmx":                        {"cluster health"},
	"kafka-leader-election":            {"topic elect", "topic recover"},
	"kafka-log-dirs":                   {"topic describe", "cluster info"},
	"kafka-metadata-quorum":            {"cluster info", "cluster health", "cluster controllers"},
	"kafka-metadata-shell":             {"log dump"},
	"kafka-mirror-maker":               {"mirror create", "mirror standby", "mirror status"},
	"kafka-preferred-replica-election": {"topic elect"},
	"kafka-producer-perf-test":         {"bench"},
	"kafka-reassign-partitions":        {"topic move", "cluster moves", "cluster balance", "cluster drain", "cluster decommission"},
	"kafka-replica-verification":       {"cluster health", "log check"},
	"kafka-run-class":                  {"topic describe", "group describe", "log dump"},
	"kafka-server-stop":                nil,
	"kafka-share-consumer-perf-test":   {"bench"},
	"kafka-share-groups":               {"group list", "group describe", "group seek --share", "group offset-delete", "group delete"},
	"kafka-streams-application-reset":  {"group seek", "topic delete"},
	"kafka-streams-groups":             {"group describe"},
	"kafka-transactions":               {"txn", "producer list", "producer describe"},
	"kafka-verifiable-consumer":        {"verify"},
	"kafka-verifiable-producer":        {"verify"},
	"kafka-verifiable-share-consumer":  {"verify"},
	"zookeeper-shell":                  {"cluster info", "topic list"},
}
