// Package jwks keeps the keys that sign the tokens of OAUTHBEARER, from a file or a URL that the
// configuration names.
//
// It is a thin shell: which tokens count is decided in package login. Nothing that a client sends
// says where keys come from.
//
// # Invariants
//
//  1. One look at the source at a time, with a limit for its time and its size. Redirects are
//     not followed.
//  2. A source that fails is left alone for a while, longer each time, and the last good keys
//     go on to count.
//  3. Tokens with unknown keys cause one look in unknownPause, however many come.
package jwks
