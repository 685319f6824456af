// Package quota holds the client quotas and computes the throttle time of a client that exceeds its quota. It
// implements Apache Kafka's quota types and order of precedence. The cluster metadata holds the Limits, and package
// usage tracks consumption.
//
// # Invariants
//
//  1. A Limits value is immutable. With returns a new value that shares its unchanged parts with the old one.
//  2. The most specific quota applies. Precedence is resolved separately for each quota type.
//  3. Over any period, a bucket allows no more than its rate plus its saved burst. The exception is a client that
//     has already been throttled for the ThrottleMax of the quota type.
//
// Files:
//
//	entity.go  quota entities: users, client ids and IP addresses
//	kind.go    quota types and their valid values
//	limits.go  the set of all quotas, and which quota applies to a client
//	filter.go  filters for DescribeClientQuotas
//	bucket.go  the token bucket that computes throttle times
//	share.go   dividing a cluster-wide quota among brokers
//
// KIPs: 13 and 124 (byte rate and request time), 55 (users), 219 (throttling after the response), 546 (the quota
// APIs), 599 (controller mutations), 612 (connection rate).
package quota
