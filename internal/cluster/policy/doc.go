// Package policy says what a cluster keeps: the retention, compaction, durability and min ISR of each topic, and
// how long offsets last. It is pure.
//
// What it is not: it deletes nothing, and does not know whether the image that it is given is the newest.
//
// # Invariants
//
//  1. From meta.LevelDeletion on, policy is a function of the metadata: the topic's value, else the cluster's
//     dynamic default, else the default from files. A broker's own file can only make it hold deletion, until
//     the metadata knows what the file says.
//  2. The default from files is the safest of the stored one and of what the brokers state. Min ISR is the
//     stored one.
//  3. The stored default becomes less safe only when every broker states a value, and the safest of them has just fallen.
//     A limit that is raised, or a member that leaves or joins, never makes the cluster keep less.
//  4. Until the first defaults are stored, nothing is deleted. They are the safest that any broker used.
//  5. One broker's dynamic value counts as its file, and outranks the cluster's if it keeps more.
//  6. Members that hold no partitions do not count.
//
// safer.go says which of two values keeps more, and leave.go what stays when a member leaves.
package policy
