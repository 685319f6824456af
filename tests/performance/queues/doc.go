// Package queues measures share groups beside Apache Kafka 4.4: jobs a second and the brokers' processor time for each, how often the
// locks of slow workers expire, the memory of an idle share-partition, and what paused jobs cost. It prints figures and judges none:
//
//	HOLDFAST_RIG_FULL=1 go test -tags rig -bench . -benchtime 1x -timeout 20m ./tests/performance/queues
//
// Without the variable it is shorter, and Kafka is not warm. -without-kafka measures Holdfast alone, and -against COMMIT
// beside an earlier one.
package queues
