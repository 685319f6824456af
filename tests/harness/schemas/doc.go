// Package schemas has other people's software for records with schemas: Confluent's serializers for Python, which write
// them (Write), the clients for Node and of Flink, Apicurio, a real registry, and Apache Avro. All are fetched once, into the
// user's cache directory. Brokers starts a cluster for them.
//
// HOLDFAST_ALLOW_MISSING=serializers, apicurio or avro runs the rest without them.
package schemas
