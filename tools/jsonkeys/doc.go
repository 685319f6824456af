// Package jsonkeys has the test that pins the keys of all JSON that Holdfast reads or writes: calls between brokers,
// stored objects, the admin endpoint and `-O json`. Brokers of two versions share a cluster during an upgrade, and
// users' scripts read the output, so renaming a Go type or field must not change a key.
//
// The test type-checks internal/, finds every struct that can reach encoding/json, and compares the keys with
// testdata/objects.txt. That file contains no Go names. After adding a key, run `make gen` and review the diff.
package jsonkeys
