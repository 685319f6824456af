// Package healthcheck evaluates a cluster's health: which partitions refuse writes and why, what is missing,
// whether a broker may be stopped or replaced now, and what the operator should do.
//
// The package does no I/O and never waits. Its input is the state that the cluster reports, and its output is
// messages for operators. The command line, the brokers' own checks and the admin listener all use it, and
// therefore agree.
//
// # Invariants
//
//  1. An unknown state never counts as healthy, and it blocks the replacement of a broker.
//  2. Each message names its subject, the cause and, if there is one, the command that helps.
//  3. A message is one line, regardless of how many partitions it concerns.
//  4. The operator is asked to wait only if waiting can help. An outage that occurs whenever the broker stops is
//     reported as a pause, and does not block the broker's replacement.
//
// # File map
//
//	types.go            the input of a health check
//	state.go            which state a broker is in, from what was observed of it
//	availability.go     how a broker's findings affect whether it can be relied on
//	absent.go           brokers that are in an ISR but currently store nothing
//	health.go           whether a cluster is healthy
//	racks.go            outages that affect several brokers of one rack
//	rack_layout.go      replicas and votes that one rack's failure would take, and brokers without a rack
//	summary.go          one message for all topics that have the same problem
//	by_cause.go         one line for each cause, with its effects on partitions
//	connections.go      connection limits, and brokers that answer only other brokers
//	catch_up.go         how long a broker still needs to copy its replicas
//	arriving.go         replicas being added that do not count as under-replicated
//	writes.go           why writes to one partition wait or are refused
//	checks.go           problems that a broker finds in the metadata
//	disk.go             hung and stalled disks
//	stalls.go           a disk that stalls repeatedly while the others do not
//	diverged.go         which out-of-sync replicas do not catch up by themselves
//	demoted.go          slow and demoted brokers
//	share_groups.go     why a share group is stuck, and the fix
//	missed.go           when missed records call for a warning
//	access.go           access control settings that differ between brokers
//	removed_settings.go removed topic settings that still keep records
//	policy.go           invalid settings, and suspended deletion
//	min_isr.go          topics whose writes stop at every broker restart
//	leader_imbalance.go a broker that leads too few partitions
//	schemas.go          the schema registry
//	clients.go          checks of consumer groups, token keys and bootstrap settings
//	replace.go          whether a broker may be restarted for an upgrade, based on stop.go
//	deleted.go          deleted topics with missing or damaged replicas
//	deleted_in_use.go   deleted topics that clients still ask for
//	stop.go             whether some brokers may be stopped together, and what may fail then
//	links.go            broken links between brokers
//	stop_links.go       how broken links affect stopping a broker
//	stop_wait.go        whether a broker that is shutting down should wait first
//	losses.go           data losses that no operator has accepted
//	producer_conflicts.go  two producers with one transactional id
//	transactions.go     transactions that are stuck or in doubt, and their coordinators
//	levels.go           the features that each feature level enables
package healthcheck
