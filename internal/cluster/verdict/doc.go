// Package verdict judges a cluster: who refuses writes and why, what is missing, whether a
// broker may be replaced now, and what its operator should do.
//
// It is pure: what the cluster says of itself goes in, and reasons for people come out. The
// command line, the brokers' own checks and their admin listener say the same because they
// ask here.
//
// What it is not: it asks nobody, and it does not wait for a better moment.
//
// # Invariants
//
//  1. What is not known is never called well: it is a reason against health and against replacing
//     a broker. Only of an older version is it a warning.
//  2. Each reason names what it is about, its cause and, where there is one, the command that
//     helps.
//  3. A reason is one line, however many partitions it is about.
//  4. Waiting for a better moment is asked for only where there can be one: what stops
//     whenever the broker does is a pause, and no reason against its replacement.
//
// # File map
//
//	verdict.go   what a verdict goes by, and what it consists of
//	cause.go     what checks find, as codes, and what each means for a verdict
//	absent.go    who is in an ISR, and stores nothing now
//	health.go    whether a cluster is well
//	arriving.go  which replicas a move adds without a partition lacking them
//	writes.go    what the writes to one partition wait for
//	checks.go    what a broker finds in the metadata
//	disk.go  disks that hang
//	demoted.go  brokers that are slow or demoted
//	queues.go    why a share group is stuck, and the cure
//	access.go    settings on access that differ between brokers
//	policy.go    settings that cannot be obeyed; deletion that is held
//	spare_copies.go topics that every restart stops
//	uneven.go  a broker that leads less than its share
//	schemas.go   the schema registry
//	clients.go   what it finds of groups, logins and its settings
//	replace.go   the view of stop.go for an upgrade
//	deleted.go   deleted topics that lack copies
//	stop.go      whether some brokers may be stopped together, and what may fail then
//	links.go     broken links between brokers
//	stop_links.go what they mean for a stop
//	stop_wait.go what a broker that was told to stop gains by waiting
//	losses.go    losses that nobody has accepted
//	transactions.go  transactions that are stuck or in doubt, and their coordinators
//	levels.go    what each feature level brings
package verdict
