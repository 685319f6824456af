// Package archive defines the formats of an archive (a cluster's continuous backup). It also decides what is
// uploaded, whether a restore point is complete, and what may be deleted. The package is pure: packages
// archivestore and archivesvc do the I/O. docs/internals/format/archive.md describes the bytes.
//
// # Invariants
//
//  1. No object is overwritten, because every name contains random digits.
//  2. The manifests of a partition form one chain. An object that a later manifest lists is either newer than an
//     earlier manifest or listed in it. So Garbage needs only the oldest retained manifest.
//  3. Each object has the checksums of the objects that it names, in this order: restore point, manifest, page,
//     chunk footer, block.
//  4. The chunks of a manifest cover every offset from the manifest's start to its end.
//
// # File map
//
//	names.go      the names of objects and archives
//	chunk.go      the blocks and the footer of a chunk
//	manifest.go   manifests and pages
//	point.go      restore points
//	task.go       what a leader uploads next
//	coverage.go   whether a manifest has what a restore point needs
//	repair.go     when damaged objects are uploaded again
//	rebuild.go    rebuilding a lost manifest or page
//	gap.go        the gaps that stand for lost records
//	tier.go       the ages and uploads of tiered partitions
//	retention.go  which evicted records retention deletes
//	attach.go     serving a tiered topic from a restore point
//	garbage.go    ownership, and which objects have expired
//	orphans.go    the objects of failed uploads
package archive
