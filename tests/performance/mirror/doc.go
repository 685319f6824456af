// Package mirror measures the first copy of a topic beside MirrorMaker 2, and what a link with 10,000 idle partitions
// costs a broker. The source is Apache Kafka 4.4. It prints figures and judges none:
//
//	go test -tags rig -bench . -benchtime 1x -timeout 30m ./tests/performance/mirror
package mirror
