// Package decode measures consume --decode beside Confluent's Avro deserializer for Python, and beside kcat where that
// was built with Avro. It prints figures and judges none:
//
//	go test -tags rig -bench Avro -benchtime 1x ./tests/performance/decode
package decode
