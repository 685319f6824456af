// Package survivor decides how a cluster goes on when the majority of its metadata quorum
// is lost for good: what the metadata of one surviving directory becomes when the cluster
// is founded anew from it.
//
// It is pure: an image, who survives, and records that lead to the next image. Package
// rescue reads and writes the directory.
//
// What it is not: it is no election. It cannot know what the lost brokers had; it says what
// the surviving metadata makes of it, and a person decides.
//
// # Invariants
//
//  1. Topics, partitions and settings stay: nothing that exists is forgotten, and
//     nothing empty takes the place of records unless that was asked for.
//  2. A partition goes on at once where only this broker can have its records. Where other
//     survivors have copies, nobody leads until all of them have reported: the log that goes
//     furthest leads then (controller.RecoverPartitions).
//  3. Leader epochs and producer ids are above every one that the lost brokers can have
//     given (kafka.Founding).
//  4. Writes go on with the copies that there are, and copies are made again as brokers
//     come (meta.PartitionRecord.IsRegrowing).
package survivor
