// Package login implements the server side of SASL authentication: PLAIN, SCRAM and OAUTHBEARER. GSSAPI is in package
// kerberos.
//
// The package does no I/O. Each authentication in progress is an Exchange, which takes the client's messages and
// returns the replies. Time and randomness are passed in as arguments. Package api handles the Kafka requests that
// carry the messages, and package meta stores the credentials. This package does not decide which clients must
// authenticate.
//
// # Invariants
//
//  1. A client cannot distinguish an unknown user from a wrong password. The replies and their timing are the same.
//  2. There is no impersonation: the authorization id must be empty or equal to the user's name.
//  3. No error contains a password, a proof or a token.
//  4. Passwords, keys and proofs are compared in constant time.
//  5. Failed attempts are rate-limited per pair of client address and user, in bounded memory. A limit per user
//     alone would let any client lock out other users.
//
// # File map
//
//	exchange.go          the Exchange interface, identities and refusals
//	plain.go             PLAIN
//	password_cache.go    the passwords that PLAIN has verified before
//	scram.go             SCRAM
//	scram_librdkafka.go  librdkafka's deviation from SCRAM
//	static_users.go      SCRAM users from the broker's environment
//	decoy.go             fake credentials for unknown users
//	attempt_limiter.go   the rate limit for failed attempts
//	bearer.go            OAUTHBEARER
//	token.go             key sets, and the rules for tokens
//	jwk_normalize.go     tolerance for deviations in the encoding of keys
//	token_groups.go      the groups in a token
//	display_name.go      the readable name in a token
//	id_token.go          the rules for the console's ID tokens
package login
