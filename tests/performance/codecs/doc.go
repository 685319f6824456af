// Package codecs compares the CPU time that Holdfast and Apache Kafka spend on one produced batch: to validate each
// codec, to convert a batch to a topic's compression.type, and to apply the other topic settings that touch every
// batch. It prints results and asserts no thresholds:
//
//	go test -tags rig -bench Batch -benchtime 9x ./tests/performance/codecs
//
// Kafka's own code builds the batches from JSON records. Kafka's LogValidator and Holdfast's package record then
// process the same bytes in alternating rounds, and -benchtime sets the number of rounds. Kafka's time is that of one
// thread, so it leaves out the JIT compiler and the garbage collector. Holdfast's time is that of the whole process.
package codecs
