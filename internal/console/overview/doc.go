// Package overview is the first page of the console, and that of the loss ledger.
//
// Each part of the page is loaded by itself, so that one that fails or is slow leaves the others alone.
//
// # Locks
//
// history.mu is a leaf.
package overview
