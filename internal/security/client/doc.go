// Package client is the security of a client: it reads the properties by which Apache
// Kafka's Java clients and librdkafka encrypt connections and log in, and makes a TLS
// configuration and a SASL mechanism of them.
//
// It opens no connection to a broker. By itself it asks only for a token or for the keys of AWS, when a connection logs in.
//
// # Invariants
//
//  1. The last property that says something wins, whatever its name: sasl.username after
//     sasl.jaas.config replaces its user.
//  2. No error and no description has the value of a secret property in it.
//  3. Nothing that would weaken a connection is assumed: without a word about it, the
//     certificate of the broker and its name are verified, and no password is sent in clear.
package client
