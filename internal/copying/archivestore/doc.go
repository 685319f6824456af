// Package archivestore reads, writes and deletes the objects of an archive (a cluster's continuous backup) in an
// object store. The package needs no running cluster. Packages archivesvc and restoresvc call it inside a broker,
// and commands call it to read a store directly.
//
// Package archive decides what is uploaded and what is deleted. Package archivesvc runs the background work.
//
// # Invariants
//
//  1. Data is returned only after its checksum was verified. A missing or corrupt object is an error that names the
//     object.
//  2. No range of a log is held during a call to the store.
//  3. A sweep (the deletion of a partition's expired objects) deletes nothing if it cannot read the whole manifest.
//  4. A restore point that the store lists keeps its objects, even if the point has expired and cannot be deleted.
//
// # File map
//
//	archive.go          reading and writing restore points, reading manifests
//	marker.go           the marker object, and listing the archives in a store
//	stores.go           the stores that a broker is configured with
//	azure.go            how the main package supplies the client of Azure Blob Storage
//	failing.go          telling one failing object from a failing store
//	damage.go           errors that identify a damaged object
//	check.go            checking that a store works, and that all brokers use the same store
//	upload.go           uploading a leader's chunks and manifest
//	upload_chunks.go    storing several chunks at a time, in bounded memory
//	upload_tier.go      the ages in a manifest, and keeping the entries of evicted records
//	repair.go           uploading damaged chunks and pages again
//	repair_evicted.go   repairing objects whose records have left the disks
//	cursor.go           reading the records of a partition
//	cursor_ahead.go     reading several small chunks at once
//	cursor_damage.go    reading on although an object is damaged
//	rebuild.go          replacing a lost manifest or page
//	extent.go           reading any part of a partition, in parallel
//	schemas.go          reading the schemas of a restore point
//	contents.go         whether a manifest lists an object
//	erasure.go          which chunks can hold deleted records
//	reader.go           the read-only calls, and the list of restore points
//	choose.go           selecting the restore point that a call means
//	others.go           finding topics that only other restore points have
//	before_loss.go      finding the restore point that has records which a partition has lost since
//	lost_points.go      restore points that should exist, but that the store does not list
//	expired.go          determining from the store alone which restore points have expired
//	sample.go           comparing a log with the last batch of a restore point
//	originals.go        finding partial copies and mirrors that hide a more complete original
//	verify.go           reading a whole restore point, for `archive verify`
//	readback.go         reading back new objects, for the controller
//	audit.go            checking that objects exist with the right sizes
//	pages.go            reading the pages of a manifest once, and several at a time
//	trace.go            finding the restore points that list a damaged object
//	point_health.go     the verification state of a restore point
//	orphans.go          objects left by failed uploads
//	sweep.go            deleting expired restore points and objects
//	tier_retention.go   how far retention may raise the log start of a tiered partition
//	retained.go         the restore points whose objects a sweep must keep
//	run.go              running store calls in parallel
package archivestore
