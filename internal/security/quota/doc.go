// Package quota says how much clients may use, and how long who used more has to wait. It has
// Apache Kafka's quotas and their precedence.
//
// # Invariants
//
//  1. Limits never change: With returns others, and both share what is the same.
//  2. The most specific quota counts, for each kind of quota by itself.
//  3. Over any time, a bucket gives no more than its rate and what it had saved, except to who
//     has waited for the PauseMax of its kind already.
//
// Files:
//
//	entity.go   who a quota is for
//	kind.go     what is limited, and which values are possible
//	limits.go   all quotas, and which one counts for a client
//	filter.go   choosing quotas by whom they are for
//	bucket.go   how long a client waits
//	share.go    what each broker gives of a cluster's quota
//
// KIPs: 13 and 124 (bytes and time), 55 (users), 219 (waiting after the answer), 546 (the
// requests), 599 (changes to metadata), 612 (connections).
package quota
