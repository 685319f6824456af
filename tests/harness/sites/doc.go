// Package sites runs the two ends of a link as real processes, for the rigs and the benchmarks of mirrors and backups.
//
//	cluster.go   brokers of either maker, which are killed and started again
//	kafka.go     Apache Kafka 4.4, and 2.8 with ZooKeeper
//	holdfast.go  the product, its commands, and what it says of a link
//	archive.go   what it says of its archive
//	read.go      all that is committed in some topics
package sites
