// Package risk works out which failures would lose an acknowledged record or stop writes, why, and how to fix that.
//
// The package does no I/O. `holdfast doctor`, the console and the metrics agree with each other because Assess and
// TallyOf share the same code. What is currently wrong with a broker is reported by package healthcheck instead.
//
// # Invariants
//
//  1. The Failures of a topic are exact: each has the stated effect, and no smaller failure does.
//     TestRisk_BrokersLoseWhatTheDoctorNames in tests/brokers/cluster checks this against real brokers. If a link is
//     broken, the count in a Failure of several brokers is only a lower bound.
//  2. A Finding describes the effect of a single event: the failure of a broker, a host or a rack, or a power cut.
//     Three brokers on three hosts with default settings have no findings.
//  3. Missing information never counts as safe. It is listed in the report, and a Margin above one failure becomes
//     NotKnown.
//  4. A command is suggested only if running it resolves the Finding.
//  5. The work grows with the number of partitions, not with the number of possible sets of brokers.
//
// # File map
//
//	facts.go            the input of an assessment
//	image.go            building the input from a broker's metadata
//	report.go           the output of an assessment
//	json.go             the findings in the doctor's JSON
//	local.go            the report for clusters whose brokers all run on loopback
//	assess.go           Assess
//	tally.go            only the numbers of an assessment, for metrics
//	failure.go          the failures that lose a record of one partition, or stop its writes
//	chance.go           the probability that three lost disks lose records
//	replacement.go      how long replacing a dead broker would take
//	failure_domains.go  hosts and racks whose failure alone loses records or stops writes
//	replicas.go         findings about the number, placement and state of replicas
//	absence.go          why a broker is down, out of sync or refuses clients, and how to bring it back
//	target.go           suggested reassignments for a partition
//	links.go            the effect of broken links between brokers
//	voters.go           findings about the controllers
//	clients.go          findings about topic settings, producers and consumer groups
//	floor.go            topics that are below the cluster's floor
//	format.go           formatting of lists in messages
//	share_groups.go     findings about share groups that drop records or are stuck
//	abandoned.go        one finding for all groups of a topic that may be abandoned
//	missed.go           groups that have missed records, and groups that retention waits for
package risk
