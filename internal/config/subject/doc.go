// Package subject turns the name in a client's certificate into the name of a user, exactly
// as Apache Kafka does, so that access rules written there mean the same people here.
//
// Invariants
//
//  1. A name is written as Java's X500Principal.getName() writes it: other programs, and Go's
//     own pkix.Name, order and escape it differently.
//
//  2. Two names that differ are never written alike. One that cannot be written is an error.
//
// Deviations from Apache Kafka:
//   - Mapping rules are regular expressions without look-around and back-references inside
//     the pattern. Others are refused at the start.
//   - A name that is not valid UTF-8 is refused, where Java puts question marks into it.
package subject
