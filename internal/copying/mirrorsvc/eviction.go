package mirrorsvc

import (
	"math"
	"sync"
	"time"

	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/replication/partition"
)

// pacedFor is how long copies count as paced after one has last asked whether it must wait.
const pacedFor = 2 * retryLast

// bytesPerRead is a low estimate of what one request of the read-back transfers while there is a backlog.
const bytesPerRead = 1 << 20

var errAwaitsEviction = mirrorsource.Errorf(mirrorsource.AwaitsEviction,
	"copying waits for the eviction of earlier records, to leave disk space for producers")

// evictionGate holds the mirror.Pacer that all links of a broker share.
type evictionGate struct {
	mu      sync.Mutex
	pacer   mirror.Pacer
	credit  int64 // credit is how many bytes may be appended before the disk is sampled again.
	askedAt time.Time
}

// sampleDiskLocked gives the pacer a new sample if the last one is out of date. A sample visits every partition.
func (s *Service) sampleDiskLocked() {
	g, now := &s.gate, s.o.Clock.Now()
	if g.credit > 0 && now.Sub(g.pacer.Last().At) < maintenanceEvery {
		return
	}
	settings, disk := s.o.Broker.Settings(), s.o.Broker.Fills.Disk()
	sample := mirror.DiskSample{At: now, Backlog: s.o.Broker.CopyBacklog(), Room: disk.Free - 2*disk.Reserve,
		Cycle:          4*settings.Archive.Interval + settings.Archive.Settle + 2*settings.RetentionCheckInterval + time.Minute,
		RateLimit:      min(settings.Archive.ReadBytes, settings.Archive.ReadRequests*bytesPerRead),
		IsStoreFailing: s.o.IsStoreFailing()}
	if limit := settings.Archive.UploadBytes; limit > 0 {
		sample.RateLimit = min(sample.RateLimit, limit)
	}
	if disk.Total <= 0 { // The free space is not known.
		sample.Room = math.MaxInt64
	}
	g.pacer.Observe(sample)
	g.credit = max(min((sample.Room-sample.Backlog)/2, disk.Reserve), replyMin)
}

// awaitsEviction reports whether a partition must wait for eviction before it appends `bytes` bytes.
func (s *Service) awaitsEviction(p *partition.Partition, bytes int) bool {
	if !p.Config().Tiering.Enabled || s.o.Broker.CopyBlocker(p) != "" {
		return false
	}
	g, followerRoom := &s.gate, p.Tiered().FollowerRoom()
	g.mu.Lock()
	defer g.mu.Unlock()
	s.sampleDiskLocked()
	if g.askedAt = s.o.Clock.Now(); g.pacer.Waits(followerRoom) {
		return true
	}
	g.credit -= int64(bytes)
	return false
}

// evictionBlocker returns why a tiered partition is copied without waiting for eviction, or "".
func (s *Service) evictionBlocker(p *partition.Partition) string {
	if !p.Config().Tiering.Enabled {
		return ""
	}
	if why := s.o.Broker.CopyBlocker(p); why != "" {
		return why
	}
	s.gate.mu.Lock()
	defer s.gate.mu.Unlock()
	s.sampleDiskLocked()
	return s.gate.pacer.Blocker()
}

// IsPacing reports whether the mirror is copying a tiered topic at the pace of eviction, so that the copy cannot fill the disk.
func (s *Service) IsPacing() bool {
	g := &s.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	return s.o.Clock.Since(g.askedAt) < pacedFor && g.pacer.Last().Backlog > 0 && g.pacer.Blocker() == ""
}

// copiedBytes returns the size of a partition, including its evicted records.
func (s *Service) copiedBytes(p *partition.Partition) int64 {
	if m := s.o.Quorum.Image().EvictedManifest(p.ID()); m != nil {
		return m.Bytes + p.Log().BytesFrom(m.End)
	}
	return p.Log().Size()
}
