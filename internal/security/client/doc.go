// Package client parses the TLS and SASL properties of Apache Kafka's Java client and of librdkafka, and builds a
// TLS configuration and SASL mechanisms from them. Holdfast uses it wherever it acts as a Kafka client, such as in
// commands and mirror links.
//
// The package opens no connection to a broker. Its only network requests fetch an OAuth token, a Kerberos ticket or
// AWS credentials when a connection authenticates.
//
// # Invariants
//
//  1. If several properties set the same thing, the last one wins. For example, sasl.username after
//     sasl.jaas.config replaces the user from the JAAS line.
//  2. No error or description contains the value of a secret property.
//  3. The defaults never weaken a connection. Unless a property says otherwise, the broker's certificate and host
//     name are verified, and no password is sent unencrypted.
package client
