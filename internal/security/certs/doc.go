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
//  4. The chain of a key makes nobody trusted.
package certs
