// Package logfile knows the files in the directory of a log: their names, their formats, and how
// to go over the batches of a segment without trusting them. docs/internals/format/log.md has the bytes.
//
// What it is not: it keeps no file open, has no lock, and does not decide what is written when, or
// what follows from wrong bytes. Package log does, and package logcheck reports them.
//
// Invariants
//
//  1. A decoder accepts only what its encoder writes. Anything else is a *CorruptionError, or
//     ErrNewerFormat where the checksum is right and the version is higher.
//  2. No file is read beyond a fixed limit for its kind.
//  3. Lists (Epochs, Manifest, Waivers) are never changed in place, so a copy is a snapshot.
//
// # File map
//
//	name.go       the names of the files
//	inventory.go  the files of a directory, sorted by what they are
//	errors.go     what can be wrong with stored bytes
//	frame.go      magic, version and checksum around each of our own files
//	identity.go   whose log a directory holds
//	bounds.go     the log start, and the last cut
//	state.go      the note of the last checkpoint
//	manifest.go   which segments took the place of others
//	relist.go     making that list anew
//	ledger.go     how far the log is compacted
//	given.go      what operators have decided to go on without
//	dates.go      when copied records were first appended
//	lost.go       ranges of offsets whose records are missing
//	sidecar.go    the checksums of a closed segment
//	index.go      Kafka's offset and time indexes
//	transactions.go  which transactions of a segment were aborted
//	epochs.go     where each leader epoch begins
//	walk.go       going over the headers of a segment
//	scan.go       verifying batch after batch
package logfile
