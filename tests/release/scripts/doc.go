// Package scripts tests the start scripts of the Kafka-compatible container image with this machine's shell, using
// a stub program that prints how it was called. tests/release/install runs the same scripts inside the image.
package scripts
