// Package decode turns keys and values in Avro, Protobuf and JSON Schema into JSON.
//
// A program has one Decoder, which keeps the schemas and is shared by all goroutines:
//
//	settings := registry.Settings{URL: "https://registry:8081", User: "ann", Password: "..."}
//	settings, err := settings.With(registry.CAProperty, "/etc/ca.pem")
//	client, err := registry.New(settings, env.FS)
//	decoder := decode.New(decode.Options{Clock: env.Clock, Registry: client}) // without a registry: only JSON
//
// Each page or search takes a Reader of its own, with limits for one key or value:
//
//	reader := decoder.Page(decode.Limits{Bytes: 1 << 20, Time: 100 * time.Millisecond})
//	all := reader.All(ctx, records)           // asks for the schemas of values first
//	one := reader.Value(ctx, decode.Of(kgoRecord))
//
// The Outcome of a Result says what to show. The context bounds the waiting for the registry. A consumer takes
// Decoder.Stream instead of Page, and must not commit a record that is Unavailable.
//
// # Invariants
//
//  1. What is Decoded was read to its last byte, and its JSON is valid and within the limits.
//  2. What is Undecoded stays so whether the registry is up or not, unless its Cause is TooManyIDs.
//  3. An id that the registry does not know is not asked for again within a minute.
//  4. Nothing in a record or a schema makes this package open a file, or ask anybody but the registry.
package decode
