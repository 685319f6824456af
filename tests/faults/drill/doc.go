// Package drill tests disaster recovery: it destroys a whole cluster of real processes, and restores the cluster
// from its archive (continuous backup).
//
// Three brokers receive plain writes, committed and aborted transactions, compacted keys, DeleteRecords requests
// and a group's offset commits, while the brokers and the object store are killed. Then all three disks are wiped.
// A new cluster, which shares only the object store, runs `archive restore --all`. Its brokers and the store are
// also killed during the restore. The test requires:
//
//  1. Every record that was committed, and not yet deleted, when the last complete restore point began is restored
//     at its offset. In a compacted topic, a later record with the same key is sufficient.
//  2. No restored record was aborted, was never sent, or is a duplicate.
//  3. The group resumes no earlier than the offsets that it had committed by then. It connects as a user of the old
//     cluster, whose ACLs still apply.
//  4. The topics accept writes, and the new cluster makes backups once it has claimed the archive.
//
// The object store is Garage, SeaweedFS, or a directory whose mount disappears.
//
// A second test corrupts one object of each kind in Garage, in turn. Every restore point that is reported as
// complete must either restore or have its damage reported, and a verified restore point must follow without
// operator action.
//
//	ledger.go  the acknowledged writes and commits, and the check of the restored cluster against them
package drill
