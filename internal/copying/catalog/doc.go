// Package catalog has the formats of an archive, and decides what is uploaded, what a point is worth and what may be deleted.
// It is pure. docs/internals/format/archive.md describes the bytes.
//
// # Invariants
//
//  1. No object is overwritten: every name has random digits.
//  2. The manifests of a partition form one chain. An object that a later one lists is newer than, or listed in, each
//     earlier one; so Garbage needs only the oldest that is kept.
//  3. A checksum leads from each object to those that it names: point, manifest, page, footer, block.
//  4. The chunks of a manifest have every offset from its start to its end.
package catalog
