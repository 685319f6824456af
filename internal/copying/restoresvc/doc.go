// Package restoresvc restores topics from a restore point, and runs inside every broker. A restore is a mirror link
// whose source is the restore point. Package mirrorsvc copies the records. The active controller then commits the
// offsets of the groups, and opens the topics for writes. Package archivesvc passes the users' calls to this
// package.
//
// # Invariants
//
//  1. A restore never writes to its object store.
//  2. The topics of a restore open together, and only when every partition has reached its end offset in the
//     restore point. If an operator opens them earlier, the loss ledger records that.
//  3. A restore overwrites nothing: no existing topic, user, quota or group setting, and no higher committed
//     offset.
//  4. All state that a restore needs to continue is in the metadata.
//  5. The restore point's schemas are in the schema registry before any restored topic exists.
package restoresvc
