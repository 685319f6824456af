// Package objects is a store of named objects that never change: the interface, and a directory that implements it.
// Package bucket has S3.
//
// What it is not: it knows nothing of what the objects hold, and has no checksums of its own.
//
// # Invariants
//
//  1. A put that returns without an error is durable. After an error the object may exist, also later.
//  2. Every error has a Cause. Missing is said only by a store that is there.
//  3. Nothing is deleted without a permit.
//  4. Behind a Guard no call outlasts its context, although the system call may.
//  5. A call is cut for silence, and never for its length. A store tells its progress with Moved.
package objects
