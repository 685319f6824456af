package api

import (
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
)

// A client without idempotence sends ahead and does not hold back what is behind a refused
// batch: it comes again later, behind the others. So a partition that takes no writes for a
// moment (too few replicas are in sync, the disk is full) is waited for before the first
// batch is refused, and what the client has sent behind it waits too. Only its connection
// does.
const (
	patience     = 2 * time.Second
	patiencePace = 5 * time.Millisecond
	// patienceRest is how long a connection goes without another wait after one in vain: what
	// waits for many partitions, one after the other, would stand still for minutes.
	patienceRest = 10 * time.Second
	patienceMax  = 32 << 20 // bytes of batches that wait so: their memory is missed by others
)

// appendPatiently appends one batch. There is one wait for each time in which writes are
// refused: then the client hears of it, and so it does of whatever follows.
func (p *producing) appendPatiently(to *partition.Partition, r partition.AppendRequest) partition.AppendResult {
	result := to.Append(r)
	if result.Code != kafka.ErrNotEnoughReplicas {
		p.request.Conn.impatient.Delete(to)
		return result
	}
	if _, waited := p.request.Conn.impatient.Load(to); waited || r.Asked == 0 || isNumbered(r.Records) {
		return result
	}
	clock := p.a.o.Clock
	if last := p.request.Conn.vain.Load(); last != nil && clock.Since(*last) < patienceRest {
		return result
	}
	defer p.a.patient.Add(-int64(len(r.Records)))
	if p.a.patient.Add(int64(len(r.Records))) > patienceMax {
		return result
	}
	for end := p.patienceEnd(); clock.Now().Before(end); {
		t := clock.NewTimer(patiencePace)
		<-t.C()
		if to.Admits() == kafka.ErrNotEnoughReplicas {
			continue
		}
		record.SetBase(r.Records, 0, kafka.NoLeaderEpoch) // as the client sent it
		if result = to.Append(r); result.Code != kafka.ErrNotEnoughReplicas {
			return result
		}
	}
	p.request.Conn.impatient.Store(to, true)
	now := clock.Now()
	p.request.Conn.vain.Store(&now)
	return result
}

// patienceEnd returns until when the request may hold up its connection before a batch is refused.
func (p *producing) patienceEnd() time.Time {
	if end := p.request.Received.Add(patience); end.Before(p.deadline) {
		return end
	}
	return p.deadline
}

// isNumbered reports whether the producer's own numbers keep the batch in order.
func isNumbered(records []byte) bool {
	h, err := record.ParseHeader(records)
	return err == nil && h.ProducerID != kafka.NoProducerID
}
