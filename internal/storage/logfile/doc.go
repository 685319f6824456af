// Package logfile defines the names and formats of the files in a log directory, and iterates over the batches of a
// segment that may be corrupt. The byte layouts are described in docs/internals/format/log.md.
//
// The package keeps no file open and has no locks. Package log decides when each file is written and how to handle
// corruption, and package logcheck reports corruption offline.
//
// # Invariants
//
//  1. A decoder accepts only what its encoder writes. Any other input gives a *CorruptionError, or ErrNewerFormat
//     if the checksum is valid and the version is higher.
//  2. No file is read beyond a fixed size limit for its kind.
//  3. Lists (Epochs, Manifest, Waivers) are never changed in place, so a copy is a snapshot.
//
// # File map
//
//	name.go          file names
//	inventory.go     listing and classifying the files of a directory
//	errors.go        corruption errors
//	frame.go         the magic, version and checksum around each Holdfast file
//	identity.go      which partition a directory belongs to
//	bounds.go        the log start offset and the last truncation
//	state.go         the state at the last checkpoint
//	manifest.go      the list of segments that replaced other segments
//	relist.go        rebuilding a lost manifest
//	ledger.go        the compaction state
//	given.go         losses that operators have accepted
//	dates.go         the original append times of replicated records
//	lost.go          offset ranges whose records are missing
//	sidecar.go       the checksums of a closed segment
//	index.go         Kafka's offset and time indexes
//	transactions.go  the aborted transactions of a segment
//	epochs.go        the start offset of each leader epoch
//	walk.go          iterating over the batch headers of a segment
//	scan.go          verifying batches in sequence
package logfile
