package partition

import "sync/atomic"

// Totals count what all partitions of a broker have taken from producers and coordinators, and given to consumers.
// Reading them visits no partition, and they do not fall when one leaves.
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
