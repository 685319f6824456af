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
package archive
