package partition

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// lastSent holds, for each follower, the first offset of the records that the leader last sent. A follower that
// fetches the same offset again could not use those records, so the leader verifies them and triggers a repair if
// they are corrupt. The fetch session cannot track this, because a follower removes a partition from its session
// after an error.
type lastSent []sentTo

type sentTo struct {
	replica kafka.BrokerID
	from    kafka.Offset
}

func (s lastSent) isRepeated(r ReadRequest) bool {
	return slices.Contains(s, sentTo{r.Replica, r.From})
}

func (s *lastSent) note(r ReadRequest) {
	others := slices.DeleteFunc(*s, func(x sentTo) bool { return x.replica == r.Replica })
	*s = append(others, sentTo{r.Replica, r.From})
}

// readForReplica serves a follower's fetch up to the log end offset, and records the offset from which records were
// sent.
func (p *Partition) readForReplica(r ReadRequest, result ReadResult) ReadResult {
	result = p.readTo(result.Offsets.LogEnd, r, result)
	if result.Range.Length > 0 && !p.planted.ResendsUnverified {
		p.mu.Lock()
		p.mu.sent.note(r)
		p.mu.Unlock()
	}
	return result
}
