// Package sites runs source and destination clusters as real processes, for the tests and benchmarks of mirroring
// and backups.
//
//	cluster.go   a cluster of Holdfast or Apache Kafka brokers, which can be killed and restarted
//	kafka.go     Apache Kafka 4.4, and 2.8 with ZooKeeper
//	holdfast.go  a Holdfast cluster, its commands, and the status of its mirror links
//	archive.go   the status of a Holdfast cluster's archive
//	read.go      reads all committed records of some topics
package sites
