package coordruntime

import (
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/platform/plant"
	"holdfast/internal/storage/producer"
)

// Faults selects bugs that are injected on purpose, to prove that the test harnesses detect them. The faults work
// only in builds with the faults tag. The zero value injects none.
type Faults struct {
	plant.None[bool]
	// CommitEarly sends replies before the records are written, and writes the records a little later.
	CommitEarly bool
	// CommitAtLeader sends replies as soon as the leader has the records, without waiting for the high watermark.
	// The fault cannot be observed with a single broker.
	CommitAtLeader bool
}

func (f Faults) commitEarly() bool    { return f.Plants(f.CommitEarly) }
func (f Faults) commitAtLeader() bool { return f.Plants(f.CommitAtLeader) }

// writtenLate is how long the CommitEarly fault delays a write. A crash or a power cut within this time loses the
// acknowledged records.
const writtenLate = 30 * time.Millisecond

// appendLateLocked implements the CommitEarly fault: it treats the records as committed now, and appends them after
// the delay writtenLate.
func (s *Shard[M, A]) appendLateLocked(e effect.Effects[A], claim *producer.Verification) {
	s.mu.committed, s.mu.last = e.Seq, e.Seq
	s.h.o.Clock.AfterFunc(writtenLate, func() {
		s.mu.Lock()
		defer s.unlock()
		if s.mu.state == active {
			_ = s.appendLocked(e, claim) // the reply was already sent, so an error cannot be reported
		}
	})
}
