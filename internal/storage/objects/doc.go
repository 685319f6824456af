// Package objects defines the store of immutable named objects in which backups (archives) are kept. It holds the
// Store interface, an implementation on a directory, and Guard, which adds timeouts to any store. Package bucket
// implements Store on S3, and package azure on Azure Blob Storage.
//
// The package does not interpret the content of objects, and adds no checksums.
//
// # Invariants
//
//  1. A Put that returns no error is durable. After an error the object may exist, or may appear later.
//  2. Every error has a Cause. Missing is reported only if the store itself exists.
//  3. No object is deleted without a permit.
//  4. A call through a Guard returns when its context ends, although the underlying system call may continue.
//  5. A call times out only for lack of progress, never for its total duration. A store signals progress with
//     ReportProgress.
package objects
