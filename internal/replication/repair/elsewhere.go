package repair

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// ElsewhereError says which other replicas have, or may have, records that the log here
// lacks. Once the log goes on without them, the others delete theirs to match it.
type ElsewhereError struct {
	Self   kafka.BrokerID
	Lost   log.Losses
	Have   []kafka.BrokerID
	Silent []kafka.BrokerID // down, or their logs do not open either
}

func (e *ElsewhereError) Error() string {
	return fmt.Sprintf("nothing was changed: broker %d is missing %s, but %s", e.Self, e.Lost, e.who())
}

// who says who may have the records, and what to do.
func (e *ElsewhereError) who() string {
	var what []string
	for _, id := range e.Have {
		what = append(what, fmt.Sprintf("broker %d may still have them: to make it the leader, stop broker %d and run `holdfast topic recover` with --from %d, which first shows what would be lost", id, e.Self, id))
	}
	for _, id := range e.Silent {
		what = append(what, fmt.Sprintf("broker %[1]d may have them, but cannot say so, because it is down or slow, or its log cannot be "+
			"opened: try again, start or repair it, or, if its disk is permanently lost, run `holdfast topic recover` with "+
			"--without %[1]d", id))
	}
	return strings.Join(what, "; ")
}

// Unwrap is the code for clients.
func (*ElsewhereError) Unwrap() error { return kafka.ErrPolicyViolation }

// elsewhere asks every other replica whether it has some of the records that the log here
// lacks. Not only committed ones count: a follower may not have heard yet what is.
func (b *Repairer) elsewhere(ctx context.Context, id kafka.TopicIDPartition, state meta.Partition, lost log.Losses) *ElsewhereError {
	if len(state.Replicas) < 2 || len(lost) == 0 || b.o.Logs == nil {
		return nil
	}
	e := &ElsewhereError{Self: b.o.Self, Lost: lost, Silent: slices.Clone(state.Replicas)}
	told := func(replica kafka.BrokerID) {
		e.Silent = slices.DeleteFunc(e.Silent, func(id kafka.BrokerID) bool { return id == replica })
	}
	told(b.o.Self)
	for _, r := range b.o.Logs(ctx, id) {
		told(r.Broker)
		if r.Broker != b.o.Self && r.LastEpoch != kafka.NoLeaderEpoch && r.End > lost[0].From {
			e.Have = append(e.Have, r.Broker)
		}
	}
	if len(e.Have)+len(e.Silent) == 0 {
		return nil
	}
	slices.Sort(e.Have)
	return e
}
