// Package brokers tests whole brokers in one process: the write path, replication, recovery and the classic group
// protocol. The data directories in testdata were written by earlier releases, and must open without loss.
//
// This is the only package of this folder that `make test` compiles, for the tests that call brokertest.KeepInShort.
// Keep it small, and put a new test into backups, clients, cluster or mirrors. Package tests/harness/brokertest shows
// how to write one.
package brokers
