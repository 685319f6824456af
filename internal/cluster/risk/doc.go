// Package risk says which failures would lose an acknowledged record or stop writes, why, and what fixes it.
//
// It is pure. holdfast doctor, the console and the metrics say the same because Assess and TallyOf judge by the same code.
//
// What it is not: it asks nobody, and it does not say what is wrong with a broker now; verdict does that.
//
// # Invariants
//
//  1. The Failures of a topic are exact: each can happen as it says, and nothing less does.
//     TestRisk_BrokersLoseWhatTheDoctorNames in tests/brokers holds them against brokers. Beside a broken link, a Failure
//     of several brokers is only a lower bound.
//  2. A Finding needs one event only: a broker, a host or a rack fails, or the power does.
//     Three brokers on three hosts with default settings have none.
//  3. What is not known is never safe. It is named, and leaves no Margin above one failure.
//  4. A command is offered only if the Finding is gone afterwards.
//  5. The work grows with the number of partitions, and not with the sets of brokers.
//
// # File map
//
//	facts.go     what goes in
//	image.go     the same from a broker's metadata
//	report.go    what comes out
//	local.go     a report for people whose brokers all run on loopback
//	assess.go    Assess
//	tally.go     only the numbers of an assessment, for metrics
//	failure.go   the failures that lose a record of one partition, or stop its writes
//	chance.go    how likely three lost disks lose records
//	place.go     hosts and racks, and which of them are one failure too many
//	copies.go    findings about the number, the places and the state of replicas
//	absence.go   why a broker is down or behind, and what brings it back
//	target.go    better brokers for a partition
//	links.go     what broken links between brokers change
//	voters.go    findings about the controllers
//	clients.go   findings about settings, writers and groups
//	words.go     lists in sentences
//	queues.go    share groups that give records up
//	missed.go    groups that have missed records, and those that retention waits for
package risk
