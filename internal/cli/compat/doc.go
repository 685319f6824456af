// Package compat is holdfast compat, the hidden command behind the scripts of the compat image. It stands in for those
// of Apache Kafka's tools that health checks and start scripts call.
//
// # Invariants
//
//  1. Standard output, exit status and defaults are those of Kafka's tools. docs/reference/kafka-tools.md lists the
//     differences.
//  2. A command line is checked as a whole before anything is changed.
//  3. A tool has only the login that its own options give it: no profile, no HOLDFAST_ variable, no secret of a broker.
//  4. The producer exits 0 only if every record was acknowledged.
//  5. The consumer commits a record only after it was written to standard output.
//
// # Locks
//
// tally.mu and positions.mu are leaves; no wait happens under them.
//
// # File map
//
//	command.go            which tool runs, and what all of them do with a command line
//	properties.go         KEY=VALUE from files and options, and which of them nobody has asked for
//	client.go             how a tool connects, and how it waits for a broker
//	topics.go             kafka-topics: options, --list and --delete
//	topics_create.go      kafka-topics: --create and --alter
//	topics_describe.go    kafka-topics: --describe
//	partitions.go         which partitions there are, and their offsets
//	get_offsets.go        kafka-get-offsets
//	groups.go             kafka-consumer-groups: options and --list
//	groups_describe.go    kafka-consumer-groups: --describe
//	groups_reset.go       kafka-consumer-groups: --reset-offsets
//	groups_delete.go      kafka-consumer-groups: --delete and --delete-offsets
//	groups_table.go       kafka-consumer-groups: the layout of its tables
//	configs.go            kafka-configs: options
//	configs_settings.go   kafka-configs: topics, brokers and groups
//	configs_clients.go    kafka-configs: quotas and passwords
//	api_versions.go       kafka-broker-api-versions
//	cluster.go            kafka-cluster
//	storage.go            kafka-storage
//	confluent.go          cub and dub
//	producer.go           kafka-console-producer: options
//	producer_run.go       kafka-console-producer: sending and counting
//	producer_lines.go     kafka-console-producer: lines into records
//	consumer.go           kafka-console-consumer: options
//	consumer_run.go       kafka-console-consumer: reading
//	consumer_positions.go kafka-console-consumer: what its group commits
//	consumer_format.go    kafka-console-consumer: records into lines
package compat
