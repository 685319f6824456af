// Package access decides who may do what: access rules go in, answers come out.
// It has Apache Kafka's rules and numbers.
//
// # Invariants
//
//  1. A rule that denies outranks every rule that allows.
//  2. Rules never change: With returns others, and both share what is the same.
//  3. The answer depends on the set of rules and not on the order in which they came.
//  4. A decision looks up the resource, the wildcard and the prefixes of the name that
//     have rules. How many other rules there are hardly counts.
//  5. Text is compared as it is. Only IPv6 addresses have two spellings: Java's, which is
//     in rules that come from Apache Kafka, and the short one, which people write.
//     A network is compared by its bits.
//
// Files:
//
//	rule.go     what a rule says, with the numbers of the protocol
//	names.go    the names of kinds, patterns, operations and permissions
//	rules.go    a set of rules
//	decide.go   who may do what
//	host.go     addresses and networks
//	idle.go     rules that can match nothing
//	role.go     what producers, consumers, Kafka Streams and administrators need
//	filter.go   choosing rules by what they have in common
//	observed.go what rules would have refused while they were only watched: each question once, and bounded
//
// KIPs: 11 (access rules), 290 (prefixes), 679 (who can write anywhere may use idempotence),
// 1276 (networks).
package access
