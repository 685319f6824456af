// Package verify implements `holdfast verify`, which writes to any Kafka-compatible cluster and checks that every
// acknowledged record is still there. Package cli adds it to the root command. Package verifier writes, reads and
// evaluates the records, and package ackfile stores the acknowledgements.
//
// # Invariants
//
//  1. The command deletes nothing. It writes to a topic that it did not create only with --existing-topic, and
//     changes neither the configs nor the partitions of such a topic.
//  2. Exit status 0 means that every acknowledged record was read back. --check writes nothing to the cluster or to
//     the file.
package verify
