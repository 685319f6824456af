// Package groups kills brokers with kill -9 while a group of three members consumes
// and commits, and demands that no committed offset is lost or goes backwards and
// that no record is skipped: with one broker, and with three of which a random one
// dies each time. It also plants faults, a commit that is answered before it is
// written and one that is answered before the other brokers have it, and demands that
// the same rig finds them.
//
// A commit that is answered before its fsync survives kill -9 with the page
// cache; the power cuts of package node's tests see it.
package groups
