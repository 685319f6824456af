// Package plan works out what a change would lose, for the command line and the console. It returns
// values, which each of them puts into its own words. Only Move.Make and AskReplicas change anything.
//
// # Invariants
//
// What could not be asked is not counted, and the field Unknown of the plan says why: a count of 0 means
// nothing unless that is nil.
package plan
