// Package scan looks through the records of a topic for a person: newest or oldest first, filtered, a page at a time.
//
// A scan goes in rounds. Each takes a Cursor and returns the one that is left, so nothing is kept between two of
// them: a scan is stopped by not asking again, and any broker can continue it.
//
// It fetches and unpacks batches itself. The client's consumer would unpack a whole answer at once, whatever that
// grows to, and cannot tell aborted records from the others without dropping them.
//
// # Invariants
//
//  1. The rounds of a scan return every match once, those of a partition in the order of their offsets. What could
//     not be looked at is never passed over in silence: it is an entry of its own, a Trouble, Page.Deleted or
//     Page.Unsearched.
//  2. A record is called committed or aborted only if its leader has said so, or its marker was read.
//  3. No byte of a batch with a wrong checksum is returned.
//  4. Whatever the records are, a round holds one answer of a leader, one unpacked batch of at most UnpackedMax,
//     one decoded value within DecodeLimits, and clipped copies of its matches.
//  5. Whatever the records and the registry do, decoding holds a step up for spellMax and one more value at most.
package scan
