// Package access is the authorizer: it holds a set of ACLs and decides whether a principal may perform an operation
// on a resource. It uses Apache Kafka's ACL semantics and protocol codes. The cluster metadata holds the set, and
// request handlers query it. In this package, an ACL is a Rule.
//
// # Invariants
//
//  1. A DENY ACL takes precedence over every ALLOW ACL. If the list of a user's groups is incomplete, the DENY ACLs
//     of all groups apply to that user.
//  2. A Rules value is immutable. With returns a new set that shares its unchanged parts with the old set.
//  3. A decision depends only on the set of ACLs, and not on the order in which they were added.
//  4. A decision looks up only the resource's name, the wildcard, and the prefixes of the name that have ACLs. The
//     number of other ACLs has almost no effect on the cost, unless the list of the user's groups is incomplete.
//  5. Strings are compared exactly. Only IPv6 addresses have two accepted forms: Java's long form, which appears in
//     ACLs from Apache Kafka, and the usual short form. A CIDR network is compared by its bits.
//
// File map
//
//	rule.go         one ACL, and the protocol's codes
//	names.go        the names of resource types, pattern types, operations and permission types
//	rules.go        an immutable set of ACLs
//	decide.go       authorization decisions
//	user_groups.go  the groups of a user, which come from a token
//	decide_groups.go  ACLs for those groups, and which group led to a decision
//	group_uses.go   a bounded log of the accesses that groups gave
//	token_users.go  a bounded list of recent users with tokens, and how to print them
//	subject.go      ACLs for subjects of the schema registry
//	host.go         matching client addresses and networks
//	unmatchable.go  ACLs that no request can match
//	role.go         the ACLs that producers, consumers, Kafka Streams and administrators need
//	filter.go       ACL filters
//	observed.go     a bounded, deduplicated log of the requests that ACLs would have denied in observe mode
//
// Deviations from Apache Kafka:
//   - An ACL for Group:NAME applies to the users whose token lists that group. Kafka stores such an ACL and never
//     matches it.
//
// KIPs: 11 (ACLs), 290 (prefixed ACLs), 679 (write permission on any topic allows idempotence), 1276 (CIDR
// networks).
package access
