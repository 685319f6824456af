// Package schemalookup fetches schemas, with their references, from a schema registry that has Confluent's API.
// Package decode uses it to resolve schema ids.
//
// # Invariants
//
//   - Only the addresses in Settings are contacted. Redirects are not followed, and references are resolved as
//     subjects of the same registry.
//   - A schema counts as missing only if the registry says so with its own error code. A plain 404, such as one
//     from a proxy, does not count.
//   - No error contains a password or a token.
package schemalookup
