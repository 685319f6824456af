package partition

import (
	"sync"
	"sync/atomic"

	"holdfast/internal/protocol/kafka"
)

// Totals holds broker-wide counters of the data appended by producers and coordinators and served to consumers.
// Reading them visits no partition, and they do not decrease when a partition leaves the broker.
type Totals struct {
	RecordsIn, BytesIn, BytesOut atomic.Int64
	FollowerWaits                FollowerWaits

	mu sync.Mutex
	// active lists the partitions with traffic since the last TakeTraffic. A partition is listed once for each
	// counter.
	active []*Partition
}

// Traffic is what was appended to a replica, and what consumers have read from it.
type Traffic struct {
	RecordsIn, BytesIn, BytesOut int64
	// FollowerOut is the part of BytesOut that the replica has served as a follower.
	FollowerOut int64
}

// TakeTraffic calls `add` with each partition's traffic since the last call. It does not visit idle partitions, and
// may report a partition in several parts.
func (t *Totals) TakeTraffic(add func(kafka.TopicIDPartition, Traffic)) {
	t.mu.Lock()
	active := t.active
	t.active = nil
	t.mu.Unlock()
	for _, p := range active {
		asFollower := p.flow.recentFollowerOut.Swap(0)
		add(p.ID(), Traffic{BytesIn: p.flow.recentIn.Swap(0), BytesOut: p.flow.recentOut.Swap(0) + asFollower,
			FollowerOut: asFollower, RecordsIn: p.flow.recentRecords.Swap(0)})
	}
}

func (t *Totals) appended(p *Partition, records, bytes int64) {
	if t != nil {
		t.RecordsIn.Add(records)
		t.BytesIn.Add(bytes)
		p.flow.recentRecords.Add(records)
		t.addRecent(p, &p.flow.recentIn, bytes)
	}
}

func (t *Totals) read(p *Partition, bytes int64, asFollower bool) {
	if t != nil && bytes > 0 {
		t.BytesOut.Add(bytes)
		counter := &p.flow.recentOut
		if asFollower {
			counter = &p.flow.recentFollowerOut
		}
		t.addRecent(p, counter, bytes)
	}
}

// addRecent adds bytes to a counter of the partition, and lists the partition as active if the counter was zero.
func (t *Totals) addRecent(p *Partition, counter *atomic.Int64, bytes int64) {
	if bytes > 0 && counter.Add(bytes) == bytes {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.active = append(t.active, p)
	}
}
