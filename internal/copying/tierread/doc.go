// Package tierread reads the evicted records of tiered partitions from the object store, on the partition's leader.
//
// A manifest lists pages and chunks, a page lists chunks, and a chunk's footer lists blocks. Each step down this tree
// is an archivestore.Extent and costs one download. The cache has one item for each extent that a reader has asked
// for. Reader.Read never waits: it follows the cached items towards the offset, starts the first download that is
// missing, and wakes the partition when that download has ended. Records below a partition's Evictable offset never
// change, so a cached item stays valid when the manifest is replaced.
//
// # File map
//
//	reader.go    the Reader, its options and counters
//	run.go       starting and stopping
//	read.go      serving a read from the cache, and reading ahead
//	batches.go   the batches of one download, and which of them a consumer gets
//	cache.go     items, their order in the download queue, and when they leave the cache
//	download.go  requests to the store, and what follows from their failures
//	lookup.go    look-ups by timestamp
package tierread
