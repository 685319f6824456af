// Package overview provides the web console's start page and the page of the loss ledger (the cluster's list of
// data losses and forced decisions). The pages change nothing in the cluster. Package pages adds them to the
// console.
//
// Each section of the start page is loaded independently, so a slow or failing section does not affect the others.
//
// # Locks
//
// history.mu is a leaf lock.
package overview
