// Package queues has a share group work off jobs on three real brokers, while workers and brokers are killed, the power of one
// machine or of all is cut, and, in a full run, disks are slow. The workers are franz-go's. They accept most jobs, release some once,
// reject some, and die of a few. The rig demands:
//
//  1. Every job is accepted, or its copy is in the dead letter topic. A confirmed reject has such a copy.
//  2. No job is confirmed as accepted twice, or delivered to a fetch that was sent after its acceptance was confirmed.
//  3. The group's own counts add up to the jobs, and none is given up or expired.
//
// Acquiring a record is not written. So a leader that does not know yet of its successor may deliver what that one has confirmed,
// and can confirm nothing itself. The judge counts such deliveries, and allows no others.
//
// The history is taken from the workers' connections, because the client tells neither when it has asked for a record nor which
// offsets an answer confirms. So a worker runs in the test's process, and dies as brokers see it: its connections close.
//
//	history.go  what workers have sent and heard, and the verdict
//	tap.go      a connection that takes it down
package queues
