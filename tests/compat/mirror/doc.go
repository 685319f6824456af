// Package mirror tests migration from real Apache Kafka, and failover to a standby cluster after a site is lost.
// Mirrored data is checked by the package's own reader, which shares no code with `holdfast mirror verify`.
//
//	move_test.go     migrates topics and groups from Kafka 4.4 and 2.8, under load and with kills on both sides
//	chain_test.go    migrates three applications one at a time, and fails one of them back and migrates it again
//	streams_test.go  migrates an exactly-once Kafka Streams application, which must continue its counts
//	trouble_test.go  a source that loses acknowledged records in a power cut, and a source with old message formats
//	standby_test.go  kills sites under transactional load; the standby must stay within its reported replication lag
//	load_test.go     producers with every codec, with and without transactions
//	read_test.go     the independent reader, and a group consumer
package mirror
