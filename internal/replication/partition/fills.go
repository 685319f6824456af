package partition

import (
	"maps"
	"sync"
	"sync/atomic"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/unread"
	"holdfast/internal/storage/datadir"
)

// Fills are those of this broker's disk and of its followers'. Nil has only roomy ones. It is safe for concurrent use.
type Fills struct {
	room    datadir.Room
	percent func() int
	own     atomic.Int32 // the unread.Fill at the last look

	mu     sync.Mutex // of writers
	others atomic.Pointer[map[kafka.BrokerID]unread.Fill]
}

// NewFills takes the data directory, and retention.groups.disk.max.percent.
func NewFills(room datadir.Room, percent func() int) *Fills {
	f := &Fills{room: room, percent: percent}
	f.others.Store(&map[kafka.BrokerID]unread.Fill{})
	return f
}

// Disk is this broker's.
func (f *Fills) Disk() unread.Disk {
	free, total := f.room.Space()
	return unread.Disk{Free: free, Total: total, Reserve: datadir.ReserveOf(f.room), Percent: f.percent()}
}

// Own is the fill of this broker's disk. It never waits.
func (f *Fills) Own() unread.Fill {
	was := unread.Fill(f.own.Load())
	is := was.Next(f.Disk())
	if is != was {
		f.own.Store(int32(is))
	}
	return is
}

// Heard takes what a follower's fetch says.
func (f *Fills) Heard(id kafka.BrokerID, fill unread.Fill) {
	if (*f.others.Load())[id] == fill {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	next := maps.Clone(*f.others.Load())
	if next[id] = fill; fill == unread.Roomy {
		delete(next, id)
	}
	f.others.Store(&next)
}

// AreRoomy reports whether all disks are.
func (f *Fills) AreRoomy() bool {
	return f == nil || f.Own() == unread.Roomy && len(*f.others.Load()) == 0
}

// worst is the fill of this disk or of one of the brokers'.
func (f *Fills) worst(brokers []kafka.BrokerID) unread.Fill {
	if f == nil {
		return unread.Roomy
	}
	worst, others := f.Own(), *f.others.Load()
	for _, id := range brokers {
		worst = max(worst, others[id])
	}
	return worst
}
