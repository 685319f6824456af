// Package lag finds out how far consumer groups and share groups are behind, and why, for the command line and the console.
// It returns values, which each of them puts into its own words.
//
// # Invariants
//
// What cannot be worked out is Unknown, never 0. A broker that is silent, or a group or topic that the user
// may not see, makes only its own part unknown.
//
// # File map
//
//	group.go         a group, its members and positions; their sums
//	source.go        asks the coordinators
//	shares.go        asks them about share groups
//	queue.go         the figures of a share group; why it is stuck, or lags
//	pieces.go        many groups, a few at a time
//	marks.go         asks the leaders where partitions begin and end
//	assignments.go   current and target assignments of the consumer protocol
//	transactions.go  the transactions that hold a group back, or have offsets pending
//	ages.go          how old what a group has not consumed is
//	causes.go        why a group lags
//	missed.go        the gaps that coordinators have stored, and accepting them
//	due.go           which offsets are past their retention
package lag
