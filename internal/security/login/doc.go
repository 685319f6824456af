// Package login is the server's side of SASL: who a client is, by a password or a token.
//
// It is pure: a value for each login under way takes the client's messages and returns the
// answers. Time and randomness are arguments. It is NOT a connection, a policy about who has to
// log in, or a store of passwords: package api has the requests around the messages, and package
// meta the credentials.
//
// # Invariants
//
//  1. An unknown user and a wrong password cannot be told apart: the answers, and how long they
//     take, are the same.
//  2. Nobody acts as somebody else: an authorization id is empty or the user's own name.
//  3. No error holds a password, a proof or a token.
//  4. Passwords, keys and proofs are compared in constant time.
//  5. Failed tries are limited by address and user together, in bounded memory. A limit for the
//     user alone would let anybody lock others out.
package login
