// Package verify is the command verify: it writes to any cluster that speaks Kafka's protocol, and says whether
// every acknowledged record is still there. Package witness writes, reads and judges, and package ackfile keeps the
// acknowledgements.
//
// # Invariants
//
//  1. It deletes nothing. It writes to a topic that it has not created only with --existing-topic, and changes
//     neither the settings nor the partitions of that one.
//  2. Status 0 means that every acknowledged record was read. --check writes nothing, to cluster or file.
package verify
