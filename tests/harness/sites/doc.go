// Package sites runs the two ends of a link as real processes, for the rigs and the benchmark of mirrors.
//
//	cluster.go   brokers of either maker, which are killed and started again
//	kafka.go     Apache Kafka 4.4, and 2.8 with ZooKeeper
//	holdfast.go  the product, its commands, and what it says of a link
package sites
