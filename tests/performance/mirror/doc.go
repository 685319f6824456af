// Package mirror benchmarks the initial copy of a topic against MirrorMaker 2, and measures the broker's cost of a
// mirror link with 10,000 idle partitions. The source cluster is Apache Kafka 4.4. It prints results and asserts no
// thresholds:
//
//	go test -tags rig -bench . -benchtime 1x -timeout 30m ./tests/performance/mirror
package mirror
