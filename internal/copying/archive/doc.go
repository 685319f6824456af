// Package archive reads, writes and deletes the objects of an archive in a store. It needs no cluster.
//
// What it is not: it decides neither what is uploaded nor what is deleted (catalog does), and nothing here runs by itself
// (archiver does).
//
// # Invariants
//
//  1. Nothing is returned whose checksum was not compared. An object that is missing or differs is an error with its name.
//  2. No range of a log is held while the store is called.
//  3. A sweep that cannot read all of its manifest deletes nothing.
//  4. A point that is listed keeps its objects, also one that has expired and cannot be deleted.
//
// # File map
//
//	archive.go    points and listings
//	marker.go     which archives a store has, also without their markers
//	stores.go     the stores of a broker
//	failing.go    an object that fails, while its store works
//	damage.go     which object an error is about
//	check.go      whether a store works, and is the same for all
//	upload.go     a leader's chunks and manifest
//	mend.go       it replaces those that are damaged
//	cursor.go     the records of a partition
//	schemas.go    the schemas of a point
//	contents.go   whether a manifest lists an object
//	reader.go     the calls that only read, and the list of points
//	choose.go     which point is meant
//	others.go     the topics that only other points have
//	known.go      points that only the owner knows of
//	expired.go    points that have expired, as the store tells it
//	sample.go     whether a log has the last batch of a point
//	originals.go  the topics that copies hide
//	verify.go     all of a point is read, for a command
//	readback.go   what is new is read, for the controller
//	audit.go      objects are there with their sizes
//	trace.go      which points list a damaged object
//	proof.go      what is known of a point
//	leftovers.go  what failed uploads have left
//	sweep.go      deleting
//	kept.go       the points that it goes by
//	run.go        goroutines
package archive
