// Package decode converts record keys and values from Avro, Protobuf and JSON Schema encodings to JSON. The CLI and
// the console's record pages use it.
//
// A program has one Decoder, which caches the schemas and is shared by all goroutines:
//
//	settings := schemalookup.Settings{URL: "https://registry:8081", User: "ann", Password: "..."}
//	settings, err := settings.With(schemalookup.CAProperty, "/etc/ca.pem")
//	client, err := schemalookup.New(settings, env.FS)
//	decoder := decode.New(decode.Options{Clock: env.Clock, Registry: client}) // without a registry, only JSON is decoded
//
// Each page or search creates its own Reader, with limits that apply to each key or value:
//
//	reader := decoder.Page(decode.Limits{Bytes: 1 << 20, Time: 100 * time.Millisecond})
//	all := reader.All(ctx, records) // fetches the schemas of the values first
//	one := reader.Value(ctx, decode.Of(kgoRecord))
//
// Result.Outcome says what to display. The context limits the wait for the registry. A consumer uses Decoder.Stream
// instead of Page, and must not commit the offset of a record whose outcome is Unavailable.
//
// # Invariants
//
//   - A Decoded key or value was read to its last byte, and its JSON is valid and within the limits.
//   - An Undecoded result does not depend on whether the registry is up, unless its Cause is TooManyIDs.
//   - A schema id that the registry does not know is not requested again within a minute.
//   - No content of a record or a schema can make this package open a file or contact any server but the registry.
package decode
