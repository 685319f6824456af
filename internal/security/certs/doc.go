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
// File map
//
//	store.go     keystores and truststores: one function for each
//	pem.go       PEM texts, also on one line
//	binary.go    which entries of a PKCS12 or JKS file count
//	pkcs12.go    the format PKCS12
//	jks.go       the format JKS
//	ber.go       the ASN.1 of both
//	decrypt.go   the ways to encrypt with a password
//	password.go  passwords as bytes and keys
//	rc2.go       a cipher of old files
//	source.go    what a listener encrypts with, and the look at its files
//	renewal.go   which certificate may replace the one in use
//	run.go       how often files are looked at, and the test of a new pair
//	pair.go      which key is used, and its certificates in the order that clients expect
package certs
