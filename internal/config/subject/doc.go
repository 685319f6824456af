// Package subject converts the subject of a client certificate, or a Kerberos principal, into a user name exactly as
// Apache Kafka does, so that ACLs written for Kafka match the same clients in Holdfast. Package config parses the
// mapping rules, and listeners apply them.
//
// # Invariants
//
//  1. A subject is formatted as Java's X500Principal.getName() formats it. Other programs, and Go's pkix.Name,
//     order and escape the attributes differently.
//  2. Two different subjects never produce the same text. A subject that cannot be formatted is an error.
//
// Deviations from Apache Kafka:
//   - The patterns of mapping rules cannot use look-around or back-references. Such rules are rejected at startup.
//   - A subject that is not valid UTF-8 is rejected, whereas Java substitutes question marks.
//   - A Kerberos principal with a control character, or whose user name would be empty, is rejected.
package subject
