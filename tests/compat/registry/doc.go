// Package registry has five clients of schema registries read each other's records, through three real brokers.
//
// A program in testdata takes a JSON list of jobs, and prints a list of results. It gives every job a new client, so that nothing
// comes from a cache. The test moves the bytes through a topic.
//
//	go test -tags rig -v ./tests/compat/registry
package registry
