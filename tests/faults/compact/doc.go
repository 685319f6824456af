// Package compact tries to make compaction lose something. Three real brokers clean without
// pause while clients update and delete keys, and brokers are killed, lose power, run out of
// space and hand over their partitions. Then the files of every replica are compared with what
// the clients were told.
//
// A key is used for a while and then never again, so no later write hides what happened to it.
// Each key has one writer, which is idempotent and never gives up: when the load rests, every
// write is acknowledged and the last one of each key is known.
//
// The package knows the product by its command line, its listeners and the names of its files.
// Besides the variables of package rig:
//
//	HOLDFAST_RIG_DURATION  how long TestBytesOnDiskStayBounded writes, such as 5m
package compact
