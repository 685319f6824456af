// Package tierread reads the evicted records of tiered partitions from the object store, on the partition's leader.
//
// A manifest lists pages and chunks, a page lists chunks, and a chunk's footer lists blocks. Each step down this tree
// is an archivestore.Extent and costs one download. The cache has one item for each extent that a reader has asked
// for. Records below a partition's Evictable offset never change, so a cached item stays valid when the manifest is
// replaced.
//
// Reader.Read never waits. It serves cached records, or notes the consumer's position. The positions of one consumer take
// turns, as many at once as its reply and its share of the cache can hold. For a position that has a turn, the Reader
// descends the tree in the background, wakes the partition, and holds the records until the consumer has read them.
// A reply holds its records too. When the cache is full, held records that are not being used can be displaced, and are
// downloaded again if their consumer returns.
//
// # File map
//
//	reader.go    the Reader, its options and counters
//	run.go       starting and stopping
//	read.go      serving a read from the cache
//	consumer.go  a consumer's share of the cache, the turns of its positions, and reading ahead
//	position.go  where a consumer reads a partition, and how long that is remembered
//	hold.go      what keeps an item in the cache, and which held item is displaced
//	reply.go     the references to cached records that a reply has
//	batches.go   the batches of one download, and which of them a consumer gets
//	cache.go     items, their order in the download queue, and when they leave the cache
//	download.go  requests to the store, and what follows from their failures
//	lookup.go    look-ups by timestamp
package tierread
