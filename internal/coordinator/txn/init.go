package txn

import (
	"math"
	"strings"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// InitProducerID gives a producer ownership of a transactional id. It aborts any open transaction and fences the
// previous owner. A producer that sends its current producer id and epoch succeeds only if no other producer has
// taken over the id (KIP-360). The reply is a *wire.InitProducerIDResponse.
func (m *Machine) InitProducerID(now kafka.Timestamp, id effect.CallID, from Client, request *wire.InitProducerIDRequest) Effects {
	q := initRequest{
		Client: from, timeout: request.TransactionTimeoutMillis,
		producer: Producer{ID: kafka.ProducerID(request.ProducerID), Epoch: kafka.ProducerEpoch(request.ProducerEpoch)},
	}
	if request.TransactionalID != nil {
		q.id = *request.TransactionalID
	}
	return m.serve(now, q.id, &call{id: id, until: now + millis(markerWaitTimeout), try: q.try, respond: q.respond})
}

type initRequest struct {
	Client
	id       string
	timeout  int32
	producer Producer // the producer's current id and epoch, or noProducer for a new instance
}

func (q initRequest) try(o *operation, e *entry) kafka.ErrorCode {
	switch {
	case q.id == "", len(q.id) > math.MaxInt16, q.producer != noProducer && (q.producer.ID < 0 || q.producer.Epoch < 0):
		return kafka.ErrInvalidRequest
	case q.timeout <= 0, kafka.Timestamp(q.timeout) > millis(o.settings.MaxTimeout):
		return kafka.ErrInvalidTransactionTimeout
	case e == nil:
		return q.create(o)
	case e.trust == inDoubt:
		return kafka.ErrConcurrentTransactions
	case q.producer != noProducer && e.trust == intact && e.last == lastAction{q.producer, initialized}:
		return kafka.ErrNone
	case q.producer != noProducer && !e.mayResume(q.producer):
		return kafka.ErrProducerFenced
	}
	if e.state == Ongoing && o.mayEnd() {
		o.abortAndFence(e, ByFencing, q.producer)
		if q.producer == noProducer {
			o.owners.Aborted(e.id)
		}
	}
	if e.state.Ending() {
		return waitForMarkers
	}
	if !o.mayGrow() {
		return kafka.ErrCoordinatorNotAvailable
	}
	next, ok := e.successor(q.Fresh)
	if !ok {
		return ErrNeedsProducerID
	}
	q.grant(o, e, next)
	return kafka.ErrNone
}

// mayResume reports whether the producer p is the latest owner of the transactional id, even if p has missed an
// epoch bump.
func (e *entry) mayResume(p Producer) bool {
	if e.trust == outdated && p.ID == e.producer.ID && p.Epoch > e.producer.Epoch {
		return true // the record with the producer's newer epoch was lost in a forced recovery
	}
	return p == e.producer || p == e.last.of && e.state != Ongoing
}

func (q initRequest) create(o *operation) kafka.ErrorCode {
	switch {
	case o.weight+weigh(q.id, nil) > o.settings.NewIDBytes:
		return kafka.ErrPolicyViolation
	case q.NoNewProducers:
		return kafka.ErrCoordinatorLoadInProgress
	case !o.mayGrow():
		return kafka.ErrCoordinatorNotAvailable
	case q.Fresh == nil:
		return ErrNeedsProducerID
	}
	// Clone the transactional id, because the string may share memory with the request buffer.
	e := &entry{id: strings.Clone(q.id), saved: saved{txn: Transaction{Producer: noProducer}, began: kafka.NoTimestamp}}
	o.entries[e.id] = e
	q.grant(o, e, Producer{ID: *q.Fresh})
	return kafka.ErrNone
}

func (q initRequest) grant(o *operation, e *entry, next Producer) {
	e.state, e.producer, e.timeout, e.trust = Empty, next, q.timeout, intact
	e.last = lastAction{q.producer, initialized}
	e.connection = max(e.connection, q.Connection)
	o.save(e)
	o.scheduleExpiry(e)
	if q.producer == noProducer {
		o.owners.Initialized(e.id, clienthistory.Client{ClientID: q.ClientID, Host: q.Host}, o.wall)
	}
}

func (q initRequest) respond(e *entry, code kafka.ErrorCode) any {
	p := noProducer
	if code == kafka.ErrNone {
		p = e.producer
	}
	code = fencedFor(code, q.Version, initKnowsFenced)
	return &wire.InitProducerIDResponse{ErrorCode: int16(code), ProducerID: int64(p.ID), ProducerEpoch: int16(p.Epoch)}
}
