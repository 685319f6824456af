package host

import (
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/platform/plant"
	"holdfast/internal/storage/producer"
)

// Faults are planted on purpose, in builds made for proving that the rigs can
// fail. The zero value plants none.
type Faults struct {
	plant.None[bool]
	// CommitEarly answers before the records are written, and writes them a
	// little later.
	CommitEarly bool
	// CommitAtLeader answers when the leader alone has the records, before the high
	// watermark: invisible with one broker.
	CommitAtLeader bool
}

func (f Faults) commitEarly() bool    { return f.Plants(f.CommitEarly) }
func (f Faults) commitAtLeader() bool { return f.Plants(f.CommitAtLeader) }

// writtenLate is what a kill or a power cut within that time loses.
const writtenLate = 30 * time.Millisecond

// appendLateLocked answers now and writes later.
func (s *Shard[M, A]) appendLateLocked(e effect.Effects[A], claim *producer.Claim) {
	s.mu.committed, s.mu.last = e.Seq, e.Seq
	s.h.o.Clock.AfterFunc(writtenLate, func() {
		s.mu.Lock()
		defer s.unlock()
		if s.mu.state == active {
			_ = s.appendLocked(e, claim) // it was answered already
		}
	})
}
