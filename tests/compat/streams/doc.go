// Package streams runs Kafka Streams 4.4 with group.protocol=streams (KIP-1071) against real brokers.
//
// The application, testdata/Counter.java, has a repartition, a join, two stores and exactly_once_v2, and two threads in
// each process. Its counts are exact if each word's committed output is 1, 2, 3 and so on, up to the number of times
// that the word was written, and if the store that queryMetadataForKey names has that number.
//
//	exact_test.go        exact counts under enforced ACLs: through kills, after a promotion and after a restore
//	undelete_test.go     no input is lost if the repartition topic is deleted and undeleted
//	restart_test.go      static members keep their tasks in a rolling restart; the pause beside Apache Kafka's
//	commands_test.go     a group changes its protocol and keeps its offsets; Kafka's tool, holdfast group and the lag metrics
//	kafka_test.go        Apache Kafka's own tests of streams groups
//	differences_test.go  those of them that Holdfast fails on purpose
//	app_test.go          the application's processes, and its interactive queries
//	shop_test.go         its input, and the check of its output
package streams
