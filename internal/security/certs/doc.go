// Package certs reads private keys and certificates from the keystores and truststores that Kafka's ssl.* settings
// name, and reloads a listener's TLS configuration while the broker runs. Brokers use it for listeners, and package
// client uses it for client connections.
//
// The package does not create certificates. Package subject maps a client's certificate to a user name.
//
// # Invariants
//
//  1. A working configuration is replaced only by one that has been tested: the key matches its certificate, the
//     certificate passes the checks in renewal.go, and a test handshake succeeds. Until then, the old configuration
//     stays in use.
//  2. No error, and therefore no log line, contains a password or any part of a key.
//  3. Only TLS 1.3, and TLS 1.2 with AEAD cipher suites, are used.
//  4. A CA is not trusted merely because it appears in a private key's certificate chain.
//
// # File map
//
//	source.go    Source, a listener's reloadable TLS configuration
//	run.go       polling the files, and the test handshake
//	renewal.go   the checks that a replacement certificate must pass
//	expiry.go    the expiry of a certificate chain and of the client CAs
//	store.go     reading keystores and truststores
//	pair.go      choosing a key and building its certificate chain
//	pem.go       PEM files
//	binary.go    code common to JKS and PKCS #12
//	jks.go       Java's JKS format
//	pkcs12.go    PKCS #12
//	ber.go       a parser for the BER encoding of some PKCS #12 files
//	decrypt.go, password.go, rc2.go  password-based decryption of keys and stores
package certs
