// Package drill loses a whole cluster of real processes, and restores it from its archive.
//
// Three brokers take plain writes, transactions that commit and abort, compacted keys, DeleteRecords and a group's commits,
// while they and their store are killed. Then all three disks are wiped. A new cluster, which has only the same store, runs
// `archive restore --all`, and its brokers and the store are killed during that, too. The rig demands:
//
//  1. Every record that was committed, and not yet deleted, when the last complete point began is there, at its offset.
//     In a compacted topic a later record of its key will do.
//  2. No record is there that was aborted, never sent, or sent once and stored twice.
//  3. The group goes on no earlier than it had committed by then, as a user of the old cluster, whose ACLs count.
//  4. The topics take writes, and the new cluster makes backups once it has claimed the archive.
//
// The store is a directory whose mount goes away, Garage or SeaweedFS.
//
// A second rig spoils one object of each kind in Garage, in turn. Every point that is called complete must restore, or have its
// damage named, and a sound point must follow without an operator.
//
//	ledger.go  what clients were told, and the verdict
package drill
