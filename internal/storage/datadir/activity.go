package datadir

import (
	"time"

	"holdfast/internal/storage/diskstall"
)

// Activity describes the disk writes of a data directory, for the detection of stalled disks. The counters start
// when the directory is opened.
type Activity struct {
	Round, Bulk diskstall.WriteQueue
	Syncs       int64
	Bytes       int64         // bytes appended to all logs
	InRounds    time.Duration // the total duration of the completed flush rounds
	Stalls      int64         // fsyncs that took at least diskstall.Stall
}

// Activity returns the current disk activity. The method takes no lock, because a lock holder may be blocked on the
// disk.
func (d *Dir) Activity() Activity {
	rounds, bulk := d.stats.Rounds.Load(), d.stats.BulkSyncs.Load()
	// A journal that is closed or waiting for free space is not waiting for the disk, and must not look stalled.
	works := !(d.stuck.Load() && d.Full()) && d.ctx.Err() == nil
	return Activity{
		Round:    diskstall.WriteQueue{Busy: works && len(d.turn) > 0, Count: rounds},
		Bulk:     diskstall.WriteQueue{Busy: works && len(d.bulkTurn) > 0, Count: bulk},
		Syncs:    rounds + bulk + d.stats.Checkpoints.Load() + d.stats.Pieces.Load(),
		Bytes:    d.Appended(),
		InRounds: time.Duration(d.stats.Nanoseconds.Load()),
		Stalls:   d.stats.Stalls.Load(),
	}
}

// noteFsync counts a flush round or a sync of the bulk lane.
func (s *Stats) noteFsync(took time.Duration) {
	s.Fsyncs.Observe(took)
	if took > diskstall.SlowFsync {
		s.SlowNanoseconds.Add(int64(took))
	}
	if took >= diskstall.Stall {
		s.Stalls.Add(1)
	}
}
