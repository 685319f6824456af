package coord

import (
	"time"

	"holdfast/internal/coordinator/group"
	"holdfast/internal/platform/plant"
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
	// CleanMovesNothing lets the cleaner forget what only old segments say.
	CleanMovesNothing bool
	// CleanRaisesEarly lets it take the old segments away before the copies are
	// committed.
	CleanRaisesEarly bool
}

func (f Faults) commitEarly() bool       { return f.Plants(f.CommitEarly) }
func (f Faults) commitAtLeader() bool    { return f.Plants(f.CommitAtLeader) }
func (f Faults) cleanMovesNothing() bool { return f.Plants(f.CleanMovesNothing) }
func (f Faults) cleanRaisesEarly() bool  { return f.Plants(f.CleanRaisesEarly) }

// writtenLate is what a kill or a power cut within that time loses.
const writtenLate = 30 * time.Millisecond

// appendLateLocked answers now and writes later.
func (s *shard) appendLateLocked(e group.Effects) {
	s.mu.committed, s.mu.last = e.Seq, e.Seq
	records := s.stamped(e.Records)
	s.c.o.Clock.AfterFunc(writtenLate, func() {
		s.mu.Lock()
		defer s.unlock()
		if s.mu.state == active {
			_ = s.appendLocked(e.Seq, records)
		}
	})
}
