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
//
// # File map
//
//	source.go    Source: what a listener encrypts with
//	run.go       looking at its files, and trying what they hold
//	renewal.go   which new certificate is refused
//	expiry.go    what ends first, of a chain and of the clients' authorities
//	store.go     keystores and truststores
//	pair.go      a key, its certificate and their issuers
//	pem.go       PEM files
//	binary.go    what JKS and PKCS #12 share
//	jks.go       Java's keystores
//	pkcs12.go    PKCS #12
//	ber.go       the looser encoding that some of those files have
//	decrypt.go, password.go, rc2.go  encrypted keys and stores
package certs
