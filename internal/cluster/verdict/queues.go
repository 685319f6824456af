package verdict

import (
	"fmt"
	"time"

	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// StuckAfter is how long the trouble of a queue lasts before health tells of it. An election ends sooner.
const StuckAfter = 30 * time.Second

// Stuck is why a share group does not get on in a partition. Its JSON is that of group describe.
type Stuck struct {
	Cause string `json:"cause"` // for programs
	What  string `json:"what"`
	Why   string `json:"why"` // in the leader's words
	Cure  string `json:"cure"`
}

// StuckBy puts the trouble that a leader reports into words.
func StuckBy(kind wire.QueueTrouble, group, why string) Stuck {
	switch kind {
	case wire.StateUnstored:
		return Stuck{Cause: "state-unstored", What: "nothing is delivered, because the group's state cannot be stored", Why: why,
			Cure: fmt.Sprintf("`%s` shows what that waits for", shell.Holdfast("topic describe", kafka.OffsetsTopic))}
	case wire.LettersRefused:
		return Stuck{Cause: "letters-refused", What: "failed records stay unfinished, because their dead letters are refused", Why: why,
			Cure: fmt.Sprintf("Create or repair the dead letter topic that `%s` names, and keep a worker running",
				shell.Holdfast("group config get", group))}
	case wire.SettingsUnconfirmed:
		return Stuck{Cause: "settings-unconfirmed", What: "records wait, because the next step cannot be undone", Why: why,
			Cure: fmt.Sprintf("It goes on when a controller answers: see `%s`", shell.Holdfast("cluster controllers"))}
	}
	return Stuck{Cause: "other", What: "the queue does not get on", Why: why, Cure: "A newer version of holdfast can say more"}
}

// StuckQueue is a line of health about some partitions of a topic. It only warns: no restart is unsafe because of it.
func StuckQueue(group, topic string, partitions int, since time.Duration, s Stuck) Check {
	return Check{Name: "queues", OK: true, Reason: fmt.Sprintf("share group %q has been stuck in %d partition(s) of topic %s for %v: "+
		"%s (%s). %s", group, partitions, topic, since.Round(time.Second), s.What, s.Why, s.Cure)}
}
