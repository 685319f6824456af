// Package delivery decides what coordinators of transactions and leaders of partitions say to each other, and what an
// answer means: which marker goes to which broker and when it goes again, and what becomes of a transaction that has been
// open in a partition for long.
//
// It is pure. What it is not: it does not decide how a transaction ends (package txn does) or whether a marker is written
// (package producer does), and it sends nothing (package txncoord does).
//
// # Invariants
//
//  1. A marker is done when a leader has answered that it is committed, or when its topic is missing from metadata that was
//     confirmed as current after the marker came. Until then it is sent again, for as long as its coordinator lasts.
//  2. A marker is in one request at a time, so an answer of an earlier leader never ends it while a later one has it.
//     Once a later load of the shard has added markers, those of earlier loads are sent no more.
//  3. A marker that a leader has kept waiting goes on in other requests than new ones, which it would hold up.
//  4. A transaction is in doubt only if every coordinator has answered, and none knows it. A leader ends one by itself only
//     with a result that the producer's epoch or the transaction's number proves, whatever the durability of its topic.
//  5. An operator ends a transaction against a stored decision only if it is another one: by its number, or, where nobody can
//     tell, by the operator's word for that one partition.
//
// What one coordinator says of an open transaction is in finding.go; what a leader makes of all their answers, in inquiry.go.
package delivery
