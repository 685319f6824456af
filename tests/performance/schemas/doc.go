// Package schemas measures the schema registry: look-ups by id beside Apicurio, and what 10,000 schemas add to a broker's memory
// and to its start. It prints figures and judges none:
//
//	go test -tags rig -bench . -benchtime 1x ./tests/performance/schemas
package schemas
