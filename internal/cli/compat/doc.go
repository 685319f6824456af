// Package compat implements `holdfast compat`, the hidden command that the scripts of the compat container image
// run. It emulates those Apache Kafka tools that health checks and start scripts call.
//
// # Invariants
//
//  1. Standard output, exit status and defaults match those of Kafka's tools. docs/reference/kafka-tools.md lists
//     the differences.
//  2. A command line is validated completely before anything is changed.
//  3. A tool authenticates only with its own options. It uses no profile, no HOLDFAST_ variable and no broker
//     secret.
//  4. The console producer exits with status 0 only if every record was acknowledged.
//  5. The console consumer commits a record's offset only after the record was written to standard output.
//
// # Locks
//
// tally.mu and pendingOffsets.mu are leaf locks: no other lock is taken, and nothing blocks, while they are held.
//
// # File map
//
//	command.go           selecting the tool, and the command line handling that all tools share
//	properties.go        KEY=VALUE properties from files and options, and warnings about unused ones
//	client.go            how a tool connects, and how it waits for a broker
//	topics.go            kafka-topics: options, --list and --delete
//	topics_create.go     kafka-topics: --create and --alter
//	topics_describe.go   kafka-topics: --describe
//	partitions.go        listing partitions and their offsets
//	get_offsets.go       kafka-get-offsets
//	groups.go            kafka-consumer-groups: options and --list
//	groups_describe.go   kafka-consumer-groups: --describe
//	groups_reset.go      kafka-consumer-groups: --reset-offsets
//	groups_delete.go     kafka-consumer-groups: --delete and --delete-offsets
//	groups_table.go      kafka-consumer-groups: table layout
//	configs.go           kafka-configs: options
//	configs_settings.go  kafka-configs: topics, brokers and groups
//	configs_clients.go   kafka-configs: quotas and SCRAM credentials
//	api_versions.go      kafka-broker-api-versions
//	cluster.go           kafka-cluster
//	storage.go           kafka-storage
//	confluent.go         Confluent's cub and dub
//	producer.go          kafka-console-producer: options
//	producer_run.go      kafka-console-producer: sending and counting
//	producer_lines.go    kafka-console-producer: parsing lines into records
//	consumer.go          kafka-console-consumer: options
//	consumer_run.go      kafka-console-consumer: reading
//	consumer_offsets.go  kafka-console-consumer: committing offsets
//	consumer_format.go   kafka-console-consumer: formatting records as lines
package compat
