// Package decodetest provides a fake schema registry for tests, with sample records in Avro, Protobuf and JSON.
//
//	fake := decodetest.NewRegistry(t)
//	for _, s := range decodetest.Samples() { produce(s.Value) } // each decodes to s.JSON
//	fake.Fail(http.StatusServiceUnavailable)
package decodetest
