// Package httpstore has what the clients of S3 (package bucket) and of Azure Blob Storage (package azure) share:
// connections with idle timeouts, retries, resumed downloads, paged listings and concurrent deletions.
//
// The package imports no cloud SDK, and knows no service's error codes.
//
// # Invariants
//
//  1. A truncated or foreign response is an error, and never yields fewer bytes or names.
//  2. No redirect is followed.
//  3. Retry makes at most AttemptsMax attempts without progress. An unreachable store is reported within about ten
//     seconds.
//  4. A Download that receives no data fails within silenceLimit.
package httpstore
