// Package bucket implements objects.Store on Amazon S3 and S3-compatible servers, for backups.
//
// The package relies on neither the value of an ETag nor conditional writes, because servers differ in both. It does
// not use multipart uploads.
//
// # Invariants
//
//  1. The invariants of packages objects and httpstore hold.
//  2. Only the bucket's address is contacted, unless the credentials are configured to come from the environment.
//  3. No error contains a key or a token, even if the server echoes one.
package bucket
