// Package decode benchmarks `consume --decode` against Confluent's Avro deserializer for Python, and against kcat
// if kcat was built with Avro. It prints results and asserts no thresholds:
//
//	go test -tags rig -bench Avro -benchtime 1x ./tests/performance/decode
package decode
