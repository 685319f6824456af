// Package registry fetches schemas from a registry with Confluent's API.
//
// # Invariants
//
//  1. Only the addresses of the Settings are asked: no redirect is followed, and a reference is a subject there.
//  2. A schema counts as missing only if the registry says so with its own error code. A 404 of a proxy does not.
//  3. No error holds a password or a token.
package registry
