// Package registry tests that five schema registry clients can read each other's records, using three real brokers.
// A second test has ACLs enforced and automatic registration off, and a third has topics that validate schema ids.
//
// Each client program in testdata reads a JSON list of tasks and prints a list of results. It creates a new client
// for every task, so that no result comes from a cache. The test passes the serialized bytes through a topic.
//
//	go test -tags rig -v ./tests/compat/registry
package registry
