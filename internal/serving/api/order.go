package api

import (
	"context"
	"time"

	"holdfast/internal/coordinator/coord"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Order says which earlier requests of its connection a request waits for before it begins, and
// which later ones wait for it. Every row of the table of APIs states one.
type Order uint8

const (
	// unstated is a row that forgot. It counts as Alone.
	unstated Order = iota
	// Parks is for what may wait for ever: fetches, joins, syncs. It holds nothing up, or two members
	// that share a connection would wait for each other.
	Parks
	// Overlaps is for writes, and for whatever else ends soon. They begin in order and run side by side.
	Overlaps
	// Follows is for a question about what earlier writes have done.
	Follows
	// Alone is for administrative changes. Otherwise the second of two settings may reach the controller
	// first, and a write may go to a topic that the same connection has deleted. It is also for the steps of a
	// transaction: an EndTxn that overtakes an AddPartitionsToTxn ends nothing, and leaves a transaction open.
	Alone
)

// WaitsFor reports whether a request may not begin while an earlier one has not taken effect.
func (o Order) WaitsFor(earlier Order) bool {
	switch earlier {
	case Parks:
		return false
	case Overlaps, Follows:
		return o == Follows || o == Alone
	}
	return true
}

// Settling is a Pending that knows whether it has taken effect while its answer still stands in
// line, perhaps behind a parked fetch. Any other one has when it is answered.
type Settling interface {
	// Settled is true when the request is done or its time is up. Any goroutine may ask.
	Settled(now time.Time) bool
}

// Order implements server.Handler. What one broker asks of another is about many clients, none
// of which waits for the rest.
func (d *Door) Order(c *Conn, key kafka.APIKey) Order {
	if _, broker := c.Peer(); broker || wire.IsPrivate(key) {
		return Parks
	}
	if key < 0 || key >= apiKeys || orders[key] == unstated {
		return Alone
	}
	return orders[key]
}

// orders is the table's column, by key.
var orders = func() (by [apiKeys]Order) {
	for _, h := range served() {
		by[h.key] = h.order
	}
	return by
}()

// Settled implements Settling.
func (p *producing) Settled(now time.Time) bool { return p.waiter.Done() || !now.Before(p.deadline) }

// Settled implements Settling.
func (g *grouped) Settled(now time.Time) bool { return g.waiter.Done() || !now.Before(g.deadline) }

// Settled implements Settling.
func (b *background) Settled(now time.Time) bool {
	return b.reply.Load() != nil || !now.Before(b.deadline)
}

// inTime makes a change of a group, unless the request has waited for its turn until its time was up.
func (g *grouped) inTime(r *Request, change func() *coord.Ticket) *coord.Ticket {
	if r.Waited >= groupWait {
		return coord.Refused(g.waiter, codeOf(context.DeadlineExceeded))
	}
	return change()
}
