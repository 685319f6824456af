// Package avsc parses and prints Avro schemas, and checks whether a reader schema can read the data of a writer
// schema. The schema registry calls it through package schemaformats, and the record decoder calls ParseType.
//
// The parser accepts the same schemas as Apache Avro 1.12, including comments and names that are used before their
// definition. It also drops the same attributes as that library, because a Java client looks a schema up by the
// text that the library prints.
//
// The compatibility check agrees with Apache Avro's SchemaCompatibility, except in two cases that pass there but
// fail in a consumer:
//
//   - A default that is not a valid value of its field is treated as missing.
//   - If several branches of the reader's union have a matching name, only the branch that a real reader would pick
//     is checked.
package avsc
