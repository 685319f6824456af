// Package ackfile reads and writes the file in which `holdfast verify` records the writes that a cluster has
// acknowledged. Package verifier writes the file during a run, and can read it later to check the cluster again.
// docs/internals/format/acknowledgements.md describes the format.
//
// # Invariants
//
//   - A line is written only after its acknowledgements have arrived. After a crash the file may lack
//     acknowledgements, but never has false ones.
//   - An existing file is never overwritten, and nothing more is written after a write or an fsync has failed.
//   - An unreadable line is never skipped silently. It is counted as a torn tail or as damage.
package ackfile
