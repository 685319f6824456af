// Package decodetest is a schema registry for tests, with records in the three formats.
//
//	fake := decodetest.NewRegistry(t)
//	for _, s := range decodetest.Samples() { produce(s.Value) } // each decodes to s.JSON
//	fake.Fail(http.StatusServiceUnavailable)
package decodetest
