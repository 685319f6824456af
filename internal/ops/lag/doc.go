// Package lag finds out how far consumer groups and share groups are behind, and why, for the command line and the console.
// It returns values, which each of them puts into its own words.
//
// # Invariants
//
// What cannot be worked out is Unknown, never 0. A broker that is silent, or a group or topic that the user
// may not see, makes only its own part unknown.
//
// What members have sent is not trusted to be small: memory follows what exists in the cluster (described.go).
package lag
