// Package auth is the mutual proof by which a client connection becomes a broker
// connection: both sides know one secret, and neither ever sends it.
//
// It is pure: messages in, messages out; who calls it brings the nonces and carries
// the bytes (package seal). The proof alone protects nothing that follows: a relay
// that passes it on could change every later byte. So there is encryption unless both
// sides say that they need none (docs/internals/decisions/0005-broker-connections.md).
//
//	initiator                                      responder
//	Hello{broker, cluster, nonce, sealed, TLS} ->
//	                                           <-  Challenge{broker, cluster, listener, nonce, sealed, TLS}
//	TLS, if one wants it sealed                <-> TLS
//	Proof (role initiator)                     ->  verified first
//	verified                                   <-  Proof (role responder)
//
// Invariants
//
//  1. A proof covers the role, both nonces, both broker ids, both cluster ids, the
//     name of the listener, who wants encryption and the TLS session: none of it can be exchanged for
//     another.
//  2. The initiator proves itself first. Nobody makes the responder compute
//     anything that is of use on another connection.
//     A founding of the cluster that is no longer the first one is among it.
//  3. A broker refuses its own id and its own nonce on the other side.
//  4. Broker ids and cluster ids are claims until the proof has been verified.
//  5. What opens is what the other side has sealed on this connection, from its
//     start on and without a gap.
//  6. An operator's proof is good for one connection within one machine, and never
//     makes anybody a broker.
package auth
