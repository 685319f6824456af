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

	mu sync.Mutex
	// active lists the partitions with traffic since the last TakeTraffic. A partition is listed once for each
	// direction.
	active []*Partition
}

// TakeTraffic calls `add` with the bytes that were appended to and read from each partition since the last call, and
// with the number of appended records. It does not visit idle partitions, and may report a partition in two parts.
func (t *Totals) TakeTraffic(add func(id kafka.TopicIDPartition, in, out, records int64)) {
	t.mu.Lock()
	active := t.active
	t.active = nil
	t.mu.Unlock()
	for _, p := range active {
		add(p.ID(), p.flow.recentIn.Swap(0), p.flow.recentOut.Swap(0), p.flow.recentRecords.Swap(0))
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

func (t *Totals) read(p *Partition, bytes int64) {
	if t != nil && bytes > 0 {
		t.BytesOut.Add(bytes)
		t.addRecent(p, &p.flow.recentOut, bytes)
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
