package txn

import (
	"slices"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

const (
	// markerWaitTimeout is how long a client's request waits for the markers of the previous transaction. If
	// clients got CONCURRENT_TRANSACTIONS at once, they would back off for 20 ms or more in every transaction.
	markerWaitTimeout = time.Second
	// maxParked limits the number of calls that wait for the markers of one transactional id. Further calls get
	// CONCURRENT_TRANSACTIONS.
	maxParked = 256
)

// waitForMarkers is an internal result code. It parks the request until the markers of the ending transaction are
// written, and is never sent to a client.
const waitForMarkers kafka.ErrorCode = -102

// call is a request about one transactional id, in a form that can be parked and tried again.
type call struct {
	id    effect.CallID
	until kafka.Timestamp
	// try processes the request and returns the error code, or waitForMarkers to park the call. e is nil for an
	// unknown transactional id.
	try func(o *operation, e *entry) kafka.ErrorCode
	// respond builds the response for the result `code`. e is never nil if code is ErrNone.
	respond func(e *entry, code kafka.ErrorCode) any
}

// serve processes the call c and replies, or parks the call until the markers of the id's ending transaction are
// written.
func (m *Machine) serve(now kafka.Timestamp, transactionalID string, c *call) Effects {
	o := m.begin(now)
	o.attempt(transactionalID, c)
	if e := o.entries[transactionalID]; e != nil {
		o.schedule(e)
	}
	return o.finish()
}

func (o *operation) attempt(transactionalID string, c *call) {
	code := c.try(o, o.entries[transactionalID])
	e := o.entries[transactionalID]
	switch {
	case code != waitForMarkers:
		o.reply(e, c, code)
	case c.until <= o.now || len(e.parked) >= maxParked:
		o.reply(e, c, kafka.ErrConcurrentTransactions)
	default:
		e.parked = append(e.parked, c)
	}
}

func (o *operation) reply(e *entry, c *call, code kafka.ErrorCode) {
	isFenced := code == kafka.ErrProducerFenced || code == kafka.ErrInvalidProducerEpoch
	if isFenced && e != nil && e.last.step != interrupted { // a timeout or an operator fences without a second producer
		o.owners.Fenced(e.id, o.wall)
	}
	o.effects.Replies = append(o.effects.Replies, effect.Reply{Call: c.id, After: o.after(e), Response: c.respond(e, code)})
}

// resume retries the parked calls of the transactional id e, in the order of their arrival.
func (o *operation) resume(e *entry) {
	parked := e.parked
	e.parked = nil
	for _, c := range parked {
		o.attempt(e.id, c)
	}
}

// ParkedCalls returns the ids of all calls that are waiting for markers, in ascending order.
func (m *Machine) ParkedCalls() []effect.CallID {
	var calls []effect.CallID
	for e := range m.busy {
		for _, c := range e.parked {
			calls = append(calls, c.id)
		}
	}
	slices.Sort(calls)
	return calls
}

func admission(e *entry, code kafka.ErrorCode) any {
	if code != kafka.ErrNone {
		return &Admission{Code: code}
	}
	return &Admission{Transaction: e.txn}
}
