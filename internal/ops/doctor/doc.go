// Package doctor gathers the facts about brokers, topics, producers and consumer groups that package risk assesses.
// The `holdfast doctor` command and the console call it.
//
// # Invariants
//
//   - It changes nothing in the cluster. It fetches records only to check whether a group's remaining lag consists
//     of transaction markers.
//   - A request that fails is recorded as unknown in the facts, and is never replaced by a default value.
//   - Requests are batched: one request covers all topics or all groups.
//
// # File map
//
//	doctor.go         the survey, which calls the other files
//	gather.go         brokers, topics and their settings
//	gone.go           topics and groups that were deleted during the survey
//	writers.go        clients that produce with acks=0 or acks=1
//	producers.go      producer errors and missing topics
//	readers.go        the committed offsets of consumer groups
//	active_groups.go  second checks of groups that seem to be behind
//	group_facts.go    the facts about groups, gathered separately for the console
//	missed.go         records that groups have missed
//	share_groups.go   share groups
//	logins.go         users whose logins keep failing
//	mirrors.go        mirror links
//	backups.go        backups and tiered storage
//	replacement.go    how long it takes to replace a lost broker
package doctor
