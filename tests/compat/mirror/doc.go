// Package mirror moves in from real Apache Kafka, and loses the site of a standby. What a copy holds is judged by a reader
// of its own, which shares no code with `holdfast mirror verify`.
//
//	move_test.go      topics and groups move from Kafka 4.4 and 2.8, under load and with kills on both sides
//	chain_test.go     three applications move one at a time, and one of them back and forward again
//	streams_test.go   a program of Kafka Streams with exactly-once moves, and counts on
//	trouble_test.go   a source that loses acknowledged records in a power cut, and one with old message formats
//	standby_test.go   sites are killed under a transactional copier, and the standby keeps to its stated window
//	load_test.go      producers with every codec, with and without transactions
//	read_test.go      the reader, and a consumer in a group
package mirror
