// Package avsc parses Avro schemas, prints them, and says whether one reads what another wrote.
//
// It takes what Apache Avro 1.12 takes, including comments and names that are used before their definition. It drops what
// that library drops, since a Java client looks a schema up as the library prints it.
//
// Its verdicts are those of Apache Avro's SchemaCompatibility, except in two cases that pass there and fail in a consumer:
//
//   - A default that is no value of its field does not count.
//   - If several branches of the reader's union have a matching name, only the branch that a reader picks counts.
package avsc
