// Package plan works out which records or offsets an administrative change would lose, before the change is made.
// It returns plain values that the command line and the web console each format in their own way. Only
// OffsetReset.Apply and AskReplicas change anything in the cluster.
//
// # Invariants
//
// Data that could not be fetched is not counted, and the plan's field Unknown holds the error. A count of 0 is
// therefore meaningful only if Unknown is nil.
package plan
