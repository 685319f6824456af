// Package bucket is a store of objects on S3, or on a server that speaks its protocol.
//
// What it is not: it relies on no ETag and no conditional write, for servers differ in those. It has no multipart upload.
//
// # Invariants
//
//  1. The invariants of package objects hold. An answer that is cut short or is not S3's is an error, never fewer bytes or names.
//  2. No address but the bucket's is asked, unless the keys are to come from the environment.
//  3. No error has a key or a token in it, also where the server repeats one.
//  4. A call is tried at most attemptsMax times without getting further. A store that cannot be reached is named within about ten seconds.
//  5. A get of which nothing comes ends within silenceLimit.
package bucket
