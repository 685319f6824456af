package mirror

import (
	"fmt"
	"time"
)

const (
	// storeGrace is how long copies keep waiting while the store fails, so that one failed request fills no disk.
	storeGrace = time.Minute
	// slowestEviction is the lowest rate, in bytes per second, at which a backlog is expected to be uploaded and read
	// back. Nothing is evicted before all of a restore point was read.
	slowestEviction = 20 << 20
)

// DiskSample describes one broker's disk to a Pacer.
type DiskSample struct {
	At time.Time
	// Backlog is how many bytes eviction will remove from this disk's replicas of mirrors and restored topics.
	Backlog int64
	// Room is how many free bytes copies may use at most.
	Room int64
	// Cycle is the longest healthy time between two evictions of a small backlog.
	Cycle          time.Duration
	IsStoreFailing bool
}

// Pacer decides when the copies of tiered topics on one broker wait for eviction. They wait while their backlog is as
// large as the remaining room, so they use half of the room that other topics leave. A fixed limit on the disk's usage
// would stop them on a disk that other topics have filled to that limit. The zero value is ready for use.
type Pacer struct {
	last                       DiskSample
	waitingSince, failingSince time.Time
	patience                   time.Duration // patience is how long the present wait may last.
}

// Observe replaces the sample on which the Pacer decides.
func (p *Pacer) Observe(s DiskSample) {
	isContinued := s.At.Sub(p.last.At) <= storeGrace // Anything may have happened between two distant samples.
	if s.Backlog < p.last.Backlog || !isContinued {
		p.waitingSince = time.Time{}
	}
	if !p.last.IsStoreFailing || !isContinued {
		p.failingSince = s.At
	}
	p.last = s
}

// Last returns the newest sample.
func (p *Pacer) Last() DiskSample { return p.last }

// Waits reports whether a partition has to wait. followerRoom is the least room on the disks of its followers.
func (p *Pacer) Waits(followerRoom int64) bool {
	if p.last.Backlog == 0 || p.last.Backlog < min(p.last.Room, followerRoom) {
		return false
	}
	if p.waitingSince.IsZero() {
		p.waitingSince, p.patience = p.last.At, p.last.Cycle+time.Duration(p.last.Backlog/slowestEviction)*time.Second
	}
	return p.Blocker() == ""
}

// Blocker returns why waiting for eviction is of no use, or "" if eviction can make progress.
func (p *Pacer) Blocker() string {
	s := p.last
	if s.IsStoreFailing && s.At.Sub(p.failingSince) >= storeGrace {
		return "the leader cannot use the store"
	}
	if waited := s.At.Sub(p.waitingSince); !p.waitingSince.IsZero() && waited > p.patience {
		return fmt.Sprintf("nothing was evicted for %v", waited.Round(time.Second))
	}
	return ""
}
