// Package schemainfo queries the cluster's schema registry for the CLI and the console. It lists subjects and
// versions, registers schemas, changes settings, and finds the schema ids in a topic that the registry cannot
// resolve.
//
// # Invariants
//
//   - An id is reported as missing only if the registry said so. Records that could not be read and ids that could
//     not be looked up are reported as unknown.
//   - A version whose schema was lost is still listed, and does not hide the other versions.
package schemainfo
