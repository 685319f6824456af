package mirrorsvc

import (
	"context"
	"time"

	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
)

// tailSearchTimeout limits one search for a mirror's last record in the store.
const tailSearchTimeout = time.Minute

// tailSearch looks for the last record of a mirror partition that has evicted all of its records. It runs in the
// background, so that a slow store does not delay the other partitions of the fetcher.
type tailSearch struct {
	of   mirror.Tail
	done chan struct{}
	// The following fields are valid once done is closed. batch is nil if the partition has no record.
	last  kafka.Offset
	batch []byte
	err   error
}

// completeTail sets r.tail.Last if the partition's last record is evicted. It returns the reason to pause while that
// record is not known.
func (r *replica) completeTail(c clock.Clock) *mirrorsource.Error {
	if o := r.p.Offsets(); r.tail.Last != kafka.NoOffset || o.LogStart >= o.LocalStart {
		r.evictedTail = nil
		return nil
	}
	if r.evictedTail == nil || r.evictedTail.of.End != r.tail.End {
		r.evictedTail = r.startTailSearch(c)
	}
	s := r.evictedTail
	select {
	case <-s.done:
	default:
		return mirrorsource.Errorf(mirrorsource.Failed, "the last record here is evicted, and is being read from the store")
	}
	if s.err != nil {
		r.evictedTail = nil
		return mirrorsource.Errorf(mirrorsource.Failed, "read the last record here, which is evicted: %v", s.err)
	}
	if s.last >= r.tail.Start {
		r.tail.Last = s.last
	}
	return nil
}

// lastEvicted returns the last evicted batch that has records, and its last offset. It searches backwards in doubling
// steps. The offset is kafka.NoOffset if there is no such batch.
func lastEvicted(ctx context.Context, p *partition.Partition) (last kafka.Offset, batch []byte, _ error) {
	o := p.Offsets()
	last = kafka.NoOffset
	for to, step := o.LocalStart, kafka.Offset(1); to > o.LogStart && batch == nil; to, step = to-step, 2*step {
		for at := max(o.LogStart, to-step); at < to; {
			batches, err := p.ReadStore(ctx, at, scanBytes)
			if err == nil && len(batches) == 0 {
				err = kafka.ErrOffsetOutOfRange // The log start offset has moved, so the search must begin again.
			}
			if err != nil {
				return kafka.NoOffset, nil, err
			}
			for len(batches) > 0 {
				h, _ := record.ParseHeader(batches) // The store's reader has validated the headers.
				if !h.IsEmpty() && !h.Attributes.Control() {
					last, batch = h.End()-1, append(batch[:0], batches[:h.Size()]...)
				}
				at, batches = h.End(), batches[h.Size():]
			}
		}
	}
	return last, batch, nil
}

// readAnywhere is readLog for an offset that may be evicted. It waits for the store.
func readAnywhere(ctx context.Context, p *partition.Partition, from, to kafka.Offset, maxBytes int) ([]byte, error) {
	batches, err := readLog(p, from, to, maxBytes)
	if o := p.Offsets(); err != nil && o.LogStart <= from && from < o.LocalStart {
		return p.ReadStore(ctx, from, maxBytes)
	}
	return batches, err
}
