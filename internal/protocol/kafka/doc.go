// Package kafka is the vocabulary of the product: one type for every number
// that crosses a package, and the error codes of the Kafka protocol.
//
// It is pure and imports nothing of ours. It knows no wire format and no rule;
// it only gives names. The words are the field's own: leader epoch, high
// watermark, log start offset, ISR, last stable offset (docs/reference/glossary.md).
//
// Every range is half-open: [start, end). A name that ends in Last is
// inclusive and appears only where the wire demands it.
//
// File map:
//
//	ids.go             broker, topic, partition, cluster and directory identities
//	offset.go          offsets, epochs, sequences and producer numbers
//	founding.go        how often a cluster was continued from what had survived
//	internal_topics.go the names of the topics of coordinators
//	metadata_topic.go  the name and id of the metadata log
//	role.go            what a process does: broker, controller or both
//	mechanism.go       how clients log in
//	errors.go          the protocol's error codes with their names and retriability
package kafka
