// Package encode converts JSON to Avro, Protobuf or JSON Schema records in Confluent's wire format, for `holdfast
// produce --encode` and the console's form. It accepts the JSON that package decode writes.
//
// # Invariants
//
//   - Input that does not fit the schema is refused. No field is dropped, and only a float is rounded.
//   - Decoding a key or value, editing the JSON and encoding it with a Part changes only what was edited. An edit that
//     would be ignored is refused or reported.
//   - No content of a value or a schema can make this package open a file or contact any server but the registry.
package encode
