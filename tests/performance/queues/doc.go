// Package queues benchmarks share groups against Apache Kafka 4.4. It measures records per second, broker CPU time
// per record, how often the acquisition locks of slow consumers expire, the memory of an idle share-partition, and
// the cost of paused records. It prints results and asserts no thresholds:
//
//	HOLDFAST_RIG_FULL=1 go test -tags rig -bench . -benchtime 1x -timeout 20m ./tests/performance/queues
//
// Without HOLDFAST_RIG_FULL, the run is shorter, and Kafka is not warmed up. The flag -without-kafka measures only
// Holdfast, and -against COMMIT compares it with an earlier commit.
package queues
