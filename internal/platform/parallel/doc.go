// Package parallel calls a function for many items concurrently, and waits for all calls.
//
// It does not recover panics, because a failed assertion must end a broker at once. The code of commands and of the
// console goes through ops/fanout, which does.
package parallel
