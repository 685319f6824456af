// Package permit is what allows records and committed offsets to be removed.
//
// What it is not: it does not know what is due. Settings, retention and compaction decide that.
//
// # Invariants
//
//  1. What goes by a setting (retention, compaction, the expiry of offsets) goes by a time that
//     was fixed before a controller confirmed the settings.
//
// # File map
//
//	confirmed.go  a time at which the settings in effect were the newest
package permit
