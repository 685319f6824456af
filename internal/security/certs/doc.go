// Package certs reads private keys and certificates from the files that Kafka's settings
// name, and keeps what a listener encrypts with up to date while the broker runs.
//
// What it is not: it makes no certificates, and it does not know who a client is (package
// subject does).
//
// Invariants
//
//  1. What works is replaced only by what has been tested: a key that belongs to its
//     certificate, valid by the clock, in a handshake. Until then it stays in use.
//
//  2. No error, and so no log line, holds a password or a part of a key.
//
//  3. Only TLS 1.3, and TLS 1.2 with AEAD suites.
//
// File map
//
//	store.go   keystores and truststores: one function for each
//	pem.go     PEM texts, also on one line
//	binary.go  PKCS12 and JKS files
//	source.go  what a listener encrypts with, and the look at its files
//	run.go     how often files are looked at, and the test of a new pair
//	pair.go    a key and its certificates in the order that clients expect
package certs
