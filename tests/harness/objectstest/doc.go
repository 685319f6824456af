// Package objectstest has what every objects.Store must do, and keeps tests of a bucket away from all but their own servers.
//
// What it is not: a store. It makes no faults either; those differ from one kind of store to the next.
//
// # Invariants
//
//  1. Conform writes only below Archive.
//  2. A Fence dials no address that it was not given.
package objectstest
