// Package schemas benchmarks the schema registry. It compares lookups by id with Apicurio, and measures how much
// 10,000 schemas add to a broker's memory and startup time. It prints results and asserts no thresholds:
//
//	go test -tags rig -bench . -benchtime 1x ./tests/performance/schemas
package schemas
