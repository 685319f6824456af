// Package scan searches the records of a topic interactively: newest or oldest first, with a filter, one page at a
// time. The console's record pages use it, and some commands use its helpers for reading batches.
//
// A scan runs in rounds. Each round takes a Cursor and returns a Cursor for the offsets that remain, so no state is
// kept between rounds. A caller stops a scan by not running another round, and any broker can continue the scan.
//
// The package decompresses batches itself. The franz-go consumer would decompress a whole fetch
// response at once, with no size limit, and cannot identify aborted records without dropping them.
//
// # Invariants
//
//   - The rounds of a scan return every match exactly once, in offset order within each partition. Data that could
//     not be examined is never skipped silently: it is reported as its own Entry, as a PartitionError, in
//     Page.Deleted or in Page.Unsearched.
//   - A record is reported as committed or aborted only if its leader said so or its transaction marker was read.
//   - No byte of a batch with a wrong checksum is returned.
//   - For any input, a round holds at most roundBytes of fetched batches and the first batch of each response, one
//     decompressed batch of up to UnpackedMax bytes, one decoded value within DecodeLimits, and clipped copies of
//     its matches.
//   - For any input and any registry behaviour, decoding delays a step by at most decodeTimeout plus the time for
//     one more value.
//
// # File map
//
//	topic.go         a topic and the leaders of its partitions
//	begin.go         the offsets that a scan or a live tail covers
//	cursor.go        the offsets that remain
//	round.go         one round: choosing the next step, and merging the matches
//	reader.go        one partition within a round
//	batches.go       fetched batches, and the outcomes of their transactions
//	entry.go         the records of a batch, and the results of a scan
//	decoding.go      decoding keys and values within time limits
//	filter.go        the conditions that select records
//	field_filter.go  the condition on one field of a JSON value
//	field_walk.go    finding that field in a JSON document
//	each.go          reading all records of a span, or a sample of keys
//	marker.go        finding a transaction's marker
//	evicted.go       counting the offsets that must be downloaded
package scan
