package partition

import (
	"slices"

	"holdfast/internal/protocol/kafka"
)

// lastSent is where the records began that a leader has sent to each follower last. A follower that asks for them again could
// not use them, so the leader verifies them first, and has what is corrupt repaired. The fetch session cannot tell: a
// follower takes a partition out of it after an error.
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

// readForReplica reads to the end of the log, and notes what the follower gets.
func (p *Partition) readForReplica(r ReadRequest, result ReadResult) ReadResult {
	result = p.readTo(result.Offsets.LogEnd, r, result)
	if result.Range.Length > 0 && !p.planted.ResendsUnverified {
		p.mu.Lock()
		p.mu.sent.note(r)
		p.mu.Unlock()
	}
	return result
}
