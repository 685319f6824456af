// Package overview is the first page of the console, and that of the loss ledger.
//
// Each part of the page is loaded by itself, so that one that fails or is slow leaves the others alone.
//
// # Locks
//
// history.mu is a leaf.
//
// # File map
//
//	overview.go  the page
//	verdict.go   what cluster health and doctor say
//	moving.go    the line about moves
//	traffic.go   the plots
//	ledger.go    losses, forced decisions and destructive changes
package overview
