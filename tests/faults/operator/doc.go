// Package operator lets an operator loose on a cluster of real brokers under load: settings at
// every level, different files, wrong clocks, trims, moves, copies of directories, removed
// brokers and the release before, between kills, pauses and lost disks.
//
// After each action it waits until `holdfast cluster health` returns 0, and checks two things:
//
//  1. No replica lacks an acknowledged record, unless package internal/sim/operator allows that,
//     and no leader has one that was trimmed.
//  2. A write, a read and a commit succeed, and still do after a broker is killed, wherever copies
//     exceed min ISR.
package operator
