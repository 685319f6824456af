// Package objectstest has the conformance tests for implementations of objects.Store, and helpers that keep tests
// from contacting any server except their own. Entra and S3 are mocks of Azure's login service and of a bucket.
//
// The package injects no faults, because faults differ between kinds of stores.
//
// # Invariants
//
//  1. Conform writes only below the directory Archive.
//  2. A Fence dials no address that it was not given.
package objectstest
