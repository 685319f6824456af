// Package stage is the lab: a page on which a testbed is drawn and harmed, and scenarios that do it step by step.
//
// # Invariants
//
//  1. Whatever is said about a record comes from a picture of the testbed. A scenario only knows how it should end.
//  2. The testbed's time stands between two steps of a scenario, and a step ends at a condition, not after a time.
//  3. One goroutine, the conductor's, has the testbed. Requests send it orders.
package stage
