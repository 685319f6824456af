package txn

import (
	"slices"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

const (
	// patience is how long a client's request waits for the markers of the previous transaction. Told to retry at
	// once, clients would sleep for 20 ms or more in every transaction.
	patience = time.Second
	// mostParked bounds the calls that wait for one id. One more is told to retry.
	mostParked = 256
)

// wait is the outcome of a request that must be tried again when the markers are written.
const wait kafka.ErrorCode = -102

// call is a request about one transactional id.
type call struct {
	id    effect.CallID
	until kafka.Timestamp
	// try decides the request. e is nil for an unknown id.
	try func(o *operation, e *entry) kafka.ErrorCode
	// respond makes the response. e is not nil if code is none.
	respond func(e *entry, code kafka.ErrorCode) any
}

// serve answers c, or parks it.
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
	case code != wait:
		o.reply(e, c, code)
	case c.until <= o.now || len(e.parked) >= mostParked:
		o.reply(e, c, kafka.ErrConcurrentTransactions)
	default:
		e.parked = append(e.parked, c)
	}
}

func (o *operation) reply(e *entry, c *call, code kafka.ErrorCode) {
	o.effects.Replies = append(o.effects.Replies, effect.Reply{Call: c.id, After: o.after(e), Response: c.respond(e, code)})
}

// resume tries the parked calls of e again, in the order in which they came.
func (o *operation) resume(e *entry) {
	parked := e.parked
	e.parked = nil
	for _, c := range parked {
		o.attempt(e.id, c)
	}
}

// Owed are the calls that are parked, in rising order.
func (m *Machine) Owed() []effect.CallID {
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
