package healthcheck

import (
	"fmt"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// StuckAfter is how long a share-partition must be blocked before the health check reports it. A leader election
// takes less time.
const StuckAfter = 30 * time.Second

// Stuck explains why a share group makes no progress in a partition. Its JSON form is part of the output of `group
// describe`.
type Stuck struct {
	Cause string `json:"cause"` // Cause is a machine-readable code.
	What  string `json:"what"`
	Why   string `json:"why"` // Why is the error text from the partition leader.
	Fix   string `json:"cure"`
}

// DescribeStuck turns the problem that a share-partition's leader reports into an explanation and a suggested fix.
func DescribeStuck(kind wire.QueueProblem, group, why string) Stuck {
	switch kind {
	case wire.StateUnavailable:
		return Stuck{Cause: "state-unstored", What: "nothing is delivered, because the group's state cannot be stored", Why: why,
			Fix: fmt.Sprintf("`%s` shows what that waits for", shell.Holdfast("topic describe", kafka.OffsetsTopic))}
	case wire.DeadLettersRefused:
		return Stuck{Cause: "letters-refused", What: "failed records stay unfinished, because their dead letters are refused", Why: why,
			Fix: fmt.Sprintf("Create or repair the dead letter topic that `%s` names, and keep a worker running",
				shell.Holdfast("group config get", group))}
	case wire.SettingsUnconfirmed:
		return Stuck{Cause: "settings-unconfirmed", What: "records wait, because the next step cannot be undone", Why: why,
			Fix: fmt.Sprintf("It goes on when a controller answers: see `%s`", shell.Holdfast("cluster controllers"))}
	}
	return Stuck{Cause: "other", What: "the queue does not get on", Why: why, Fix: "A newer version of holdfast can say more"}
}

// StuckShareGroup returns the check about a share group that is stuck in some partitions of a topic. It is only a
// warning, because it does not make any restart unsafe.
func StuckShareGroup(group, topic string, partitions int, since time.Duration, s Stuck) finding.Finding {
	return finding.StuckShareGroup.Newf("share group %q has been stuck in %s of topic %s for %v: "+
		"%s (%s). %s", group, units.Plural(partitions, "partition"), topic, units.Duration(since.Round(time.Second)), s.What, s.Why, s.Fix)
}
