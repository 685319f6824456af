// Package compact tests that log compaction loses no data. Three real brokers compact continuously while clients
// update and delete keys. Meanwhile brokers are killed, lose power, run out of disk space and hand over leadership.
// Afterwards, the files of every replica are compared with the writes that were acknowledged.
//
// Each key is used for a while and then never again, so no later write can hide a loss. Each key has one idempotent
// producer that retries forever. When the load pauses, every write is therefore acknowledged, and the last write of
// each key is known.
//
// The package uses the broker only through its command line, its listeners and the names of its files. In addition
// to the environment variables of package rig, it reads:
//
//	HOLDFAST_RIG_DURATION  how long TestBytesOnDiskStayBounded writes, such as 5m
package compact
