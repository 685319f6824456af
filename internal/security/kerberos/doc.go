// Package kerberos implements both sides of SASL/GSSAPI (RFC 4752). An Acceptor verifies the tickets of a listener's
// clients, and never contacts a KDC. An Initiator gets tickets from a KDC for a command or a mirror link.
//
// Only this package uses the library gokrb5, and only for its message formats and ciphers (decision 0074).
//
// # Invariants
//
//  1. A client's name and realm come from its ticket, which the KDC has encrypted.
//  2. Only the keys of the listener's service and realm decrypt a ticket, whatever else the keytab holds.
//  3. A panic of the library becomes an error.
//  4. No error contains a key or a checksum. The library's errors about keytabs and wrap tokens do, and are dropped.
//
// Deviations from Apache Kafka:
//   - A listener accepts tickets for every host of its service in the keytab, and not only for one principal.
//   - Only the AES encryption types are accepted.
//   - A client may begin without SaslHandshake, as in Kafka 3.
//
// # File map
//
//	acceptor.go, run.go  a listener's keys, and their reloading
//	exchange.go          the broker's steps of a login
//	ticket.go            the checks of a ticket and its authenticator
//	replays.go           the authenticators that a broker has seen
//	initiator.go         the client's steps of a login, and its tickets
//	credentials.go       the client's keytab or ticket cache
//	hostname.go          the canonical name of a broker
//	kdc.go               requests to a KDC
//	token.go             the tokens of GSSAPI (RFC 4121)
//	keytab.go            principals and keytabs
//	krb5conf.go          krb5.conf
package kerberos
