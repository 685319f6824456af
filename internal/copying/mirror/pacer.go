package mirror

import (
	"fmt"
	"math"
	"time"

	"holdfast/internal/platform/units"
)

const (
	// storeGrace is how long copies keep waiting while the store fails, so that one failed request fills no disk.
	storeGrace = time.Minute
	// slowestEviction is the lowest rate, in bytes per second, at which a backlog is expected to be uploaded and read
	// back without rate limits. Nothing is evicted before all of a restore point was read.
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
	Cycle time.Duration
	// RateLimit is the lowest limit on uploads and the read-back, in bytes per second. Below 1, there is no limit.
	RateLimit      int64
	IsStoreFailing bool
}

// evictionTime returns how long it may take until the first of `backlog` bytes are evicted.
func (s DiskSample) evictionTime(backlog int64) time.Duration {
	rate := int64(slowestEviction)
	if s.RateLimit > 0 {
		rate = min(rate, max(s.RateLimit/2, 1)) // The read-back begins only after the upload.
	}
	return s.Cycle + time.Duration(min(backlog/rate, math.MaxInt32))*time.Second
}

// Pacer decides when the copies of tiered topics on one broker wait for eviction. They wait while their backlog is as
// large as the remaining room, so they use half of the room that other topics leave. A fixed limit on the disk's usage
// would stop them on a disk that other topics have filled to that limit. The zero value is ready for use.
type Pacer struct {
	last                       DiskSample
	waitingSince, failingSince time.Time
	awaited                    int64         // awaited is the backlog at the start of the present wait.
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
		p.waitingSince, p.awaited, p.patience = p.last.At, p.last.Backlog, 0
	}
	p.patience = max(p.patience, p.last.evictionTime(p.awaited)) // A limit may be lowered during the wait.
	return p.Blocker() == ""
}

// Blocker returns why waiting for eviction is of no use, or "" if eviction can make progress.
func (p *Pacer) Blocker() string {
	s := p.last
	if s.IsStoreFailing && s.At.Sub(p.failingSince) >= storeGrace {
		return "the leader cannot use the store"
	}
	if waited := s.At.Sub(p.waitingSince); !p.waitingSince.IsZero() && waited > p.patience {
		return fmt.Sprintf("nothing was evicted for %v", units.Duration(waited.Round(time.Second)))
	}
	return ""
}
