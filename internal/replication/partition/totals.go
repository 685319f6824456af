package partition

import "sync/atomic"

// Totals holds broker-wide counters of the data appended by producers and coordinators and served to consumers.
// Reading them visits no partition, and they do not decrease when a partition leaves the broker.
type Totals struct {
	RecordsIn, BytesIn, BytesOut atomic.Int64
}

func (t *Totals) appended(records, bytes int64) {
	if t != nil {
		t.RecordsIn.Add(records)
		t.BytesIn.Add(bytes)
	}
}

func (t *Totals) read(bytes int64) {
	if t != nil && bytes > 0 {
		t.BytesOut.Add(bytes)
	}
}
