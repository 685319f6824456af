// Package schemas provides third-party software for schema registry tests: Confluent's Python serializers (see
// Write), the registry clients for Node.js and Flink, the Apicurio registry, and Apache Avro. Each is downloaded
// once into the user's cache directory. Brokers starts a Holdfast cluster for these tests.
//
// Set HOLDFAST_ALLOW_MISSING to serializers, apicurio or avro to run the remaining tests without that software.
package schemas
