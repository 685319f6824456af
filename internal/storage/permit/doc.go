// Package permit is the gate through which every removal of records and of committed offsets
// passes. It says in the broker's log what went and why.
//
// What it is not: it does not know what is due. Settings, retention, compaction and the rules of
// replication decide that.
//
// # Invariants
//
//  1. Records leave a log or a data directory only with a Permit. Package lint refuses other ways,
//     and lists in exemptions.txt what removes files without records.
//  2. A permit belongs to one Scope, which is one open log or data directory, and ends with it. So
//     does every other use of a path: the next topic of the same name has the same paths.
//  3. What goes by a setting (retention, compaction, the expiry of offsets) goes by a time that
//     was fixed before a controller confirmed the settings. Nothing else waits for a controller.
//  4. Where a topic names groups, retention and trims need a Released, too.
//
// # Lock order
//
// The mutex of a Scope is a leaf, and never held across the disk.
package permit
