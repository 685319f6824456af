package coordruntime

import (
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// load is the state of a shard's replay of its log. During the load, requests get COORDINATOR_LOAD_IN_PROGRESS.
type load[M any] struct {
	part  *partition.Partition
	epoch kafka.LeaderEpoch
	end   kafka.Offset // the log end offset when the shard was created; the replay stops there
	began time.Time
	pass  *pass[M] // the current read of the log; if nil, the next step starts a new one
}

// pass is one attempt to read the log into a new state machine, starting at the log start offset.
type pass[M any] struct {
	machine           M
	from, next        kafka.Offset
	records           int
	tombstoneRemovals int32
}

// ready reports whether the load can stop waiting, because all records to be loaded are committed or the leader
// epoch has ended. Only committed records are replayed, since others could still be truncated. The wait can last as
// long as replicas are unavailable.
func (l *load[M]) ready() bool {
	o := l.part.Offsets()
	return o.HighWatermark >= l.end || !o.Leading || o.Epoch != l.epoch
}

// loadStep replays the next piece of the log, and reports whether the load has ended, successfully or not. The load
// must be ready.
func (s *Shard[M, A]) loadStep() bool {
	l := s.load
	whole, err := s.replay(l)
	switch {
	case err != nil:
		s.h.o.Log.Error("cannot load "+s.h.o.Noun+"; they are offline, and the load is tried again", "partition", s.Index(), "error", err)
		s.mu.Lock()
		s.dropLocked(err.Error(), loadRetryAfter)
		s.unlock()
	case whole:
		s.logLoaded(l)
		s.activate(l.pass.machine)
	default:
		return false
	}
	s.load = nil
	return true
}

func (s *Shard[M, A]) replay(l *load[M]) (whole bool, err error) {
	o := s.part.Offsets()
	if !o.Leading || o.Epoch != s.epoch || o.HighWatermark < l.end {
		return false, kafka.ErrNotLeaderOrFollower
	}
	if l.pass == nil {
		l.pass = &pass[M]{machine: s.h.o.New(s), from: o.LogStart, next: o.LogStart,
			tombstoneRemovals: s.part.Log().CompactionState().ReapCount}
	}
	p := l.pass
	if p.next < l.end {
		p.next, err = scanPiece(s.part, p.next, l.end, func(r effect.Stored) error {
			p.records++
			return p.machine.Replay(r)
		})
	}
	if err != nil || p.next < l.end {
		return false, err
	}
	// Start over if compaction removed tombstones or markers during this pass, because they may have applied to
	// records that were already replayed.
	if s.part.Log().CompactionState().ReapCount != p.tombstoneRemovals {
		l.pass = nil
		return false, nil
	}
	return true, nil
}

func (s *Shard[M, A]) logLoaded(l *load[M]) {
	if l.pass.records == 0 {
		return
	}
	skipped := 0
	if m, counts := any(l.pass.machine).(interface{ Skipped() int }); counts {
		skipped = m.Skipped()
	}
	s.h.o.Log.Info(s.h.o.Noun+" loaded", "partition", s.Index(), "records", l.pass.records, "skipped", skipped,
		"from", l.pass.from, "to", l.end, "took", s.h.o.Clock.Since(l.began).Round(time.Millisecond))
}
