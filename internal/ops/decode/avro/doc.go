// Package avro turns Avro's binary encoding into JSON.
//
// Package avsc parses the schemas. The bytes are read here, because the limits must hold while they are read:
// ten bytes can be an array of a billion nulls.
//
// A union is its value, without the name of the branch. Bytes are base64. Dates, times, decimals and UUIDs are strings.
package avro
