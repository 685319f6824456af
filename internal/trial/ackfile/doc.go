// Package ackfile is the file in which `holdfast verify` notes what a cluster has acknowledged.
// docs/internals/format/acknowledgements.md describes it.
//
// # Invariants
//
//  1. A line is written after its acknowledgements have come. A crash can make the file say too little, never too much.
//  2. A file that exists is never overwritten, and after a write or a sync has failed nothing more is written.
//  3. A line that cannot be read is never passed over in silence: it is a torn tail, or damage.
package ackfile
