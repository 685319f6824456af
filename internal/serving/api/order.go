package api

import (
	"context"
	"time"

	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Order defines which earlier requests on the same connection a request waits for before it begins, and which later
// requests wait for it. Every row of the API table has an Order.
type Order uint8

const (
	// unstated is the zero value, for a row that sets no Order. It is treated as Alone.
	unstated Order = iota
	// Parks is for requests that may wait a long time, such as Fetch, JoinGroup and SyncGroup. They never block
	// later requests, or two group members that share a connection would deadlock.
	Parks
	// Overlaps is for writes and other short requests. They begin in order and run concurrently.
	Overlaps
	// Follows is for reads that must see the effect of earlier writes on the connection.
	Follows
	// Alone is for requests that must not overlap with others. Administrative changes need it, or the second of two
	// config changes could reach the controller first, and a write could go to a topic that the same connection has
	// deleted. Transaction requests need it too: an EndTxn that overtook an AddPartitionsToTxn would end nothing
	// and leave a transaction open.
	Alone
)

// WaitsFor reports whether a request with order o must wait until a preceding request with order `earlier` has
// taken effect.
func (o Order) WaitsFor(earlier Order) bool {
	switch earlier {
	case Parks:
		return false
	case Overlaps, Follows:
		return o == Follows || o == Alone
	}
	return true
}

// Settling is implemented by a Pending request that can tell that it has taken effect while its response is still
// queued, for example behind a waiting fetch. Any other Pending counts as having taken effect only when it is
// answered.
type Settling interface {
	// Settled reports whether the request has completed or timed out. Any goroutine may call it.
	Settled(now time.Time) bool
}

// Order implements server.Handler. Requests from another broker never wait for each other, because they are made on
// behalf of many independent clients.
func (d *Door) Order(c *Conn, key kafka.APIKey) Order {
	if _, broker := c.Peer(); broker || wire.IsPrivate(key) {
		return Parks
	}
	if key < 0 || key >= apiKeys || orders[key] == unstated {
		return Alone
	}
	return orders[key]
}

// orders holds the Order of each API, indexed by API key.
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

// inTime calls `change` to modify a group, unless the request has already timed out while waiting for earlier
// requests on its connection.
func (g *grouped) inTime(r *Request, change func() *groupsvc.Ticket) *groupsvc.Ticket {
	if r.Waited >= groupWait {
		return groupsvc.Refused(g.waiter, codeOf(context.DeadlineExceeded))
	}
	return change()
}
