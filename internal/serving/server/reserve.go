package server

import (
	"fmt"

	"holdfast/internal/protocol/kafka"
)

// When clients have used up a connection limit, a further connection is accepted into the reserve, and has to prove
// that it is a broker's or an operator's. It then leaves the reserve, so the reserve need not know how many
// connections a broker keeps open.

// BrokerReserve is the least number of connections that may be waiting for their proof at once.
const BrokerReserve = 64

const (
	// reserveForEach enlarges the reserve of a large cluster, whose brokers may all connect at the same moment.
	reserveForEach = 4
	// provenMax bounds the connections that one broker, or all operators together, have beyond the limits. A broker
	// needs up to 16 fetch sessions and one connection for each peer.Purpose, and those from before its restart may
	// still be open here.
	provenMax = 128
)

func (s *Server) reserveSize() int {
	if s.o.Members == nil {
		return s.o.Limits.BrokerReserve
	}
	return max(s.o.Limits.BrokerReserve, reserveForEach*s.o.Members())
}

// tally counts connections, in all and by address.
type tally struct {
	all   int
	perIP map[string]int
}

func (t *tally) add(ip string, more int) {
	t.all += more
	t.perIP[ip] += more
	if t.perIP[ip] == 0 {
		delete(t.perIP, ip)
	}
}

// reserve holds the connections that were accepted beyond the limits. Other connections do not use it up: when
// max.connections falls from 500 to 3, brokers and operators still get in beside the 500. Server.mu guards it.
type reserve struct {
	accepted tally // accepted counts them before and after their proof.
	unproven tally
	// proven counts the connections of each broker. Those of operators are under NoBroker.
	proven map[kafka.BrokerID]int
}

func newReserve() reserve {
	return reserve{accepted: tally{perIP: map[string]int{}}, unproven: tally{perIP: map[string]int{}}, proven: map[kafka.BrokerID]int{}}
}

func (r *reserve) add(c *conn) {
	r.accepted.add(c.ip, 1)
	r.unproven.add(c.ip, 1)
}

// prove counts a connection under its owner, and reports false if the owner has too many already.
func (r *reserve) prove(c *conn, owner kafka.BrokerID) bool {
	if r.proven[owner] >= provenMax {
		return false
	}
	c.owner = &owner
	r.proven[owner]++
	r.unproven.add(c.ip, -1)
	return true
}

func (r *reserve) remove(c *conn) {
	r.accepted.add(c.ip, -1)
	if c.owner == nil {
		r.unproven.add(c.ip, -1)
		return
	}
	if r.proven[*c.owner]--; r.proven[*c.owner] == 0 {
		delete(r.proven, *c.owner)
	}
}

// leaveReserve frees the connection's place in the reserve once it is proven. If its owner has too many, it closes the
// connection instead. The reader calls it before it answers the proof, so that a refused broker backs off: after
// the loss of an established connection, it would reconnect at once.
func (c *conn) leaveReserve() {
	if !c.reserved || c.owner != nil || !c.isProven() {
		return
	}
	owner := kafka.NoBroker
	if who, ok := c.api.Peer(); ok {
		owner = who.Broker
	}
	c.s.mu.Lock()
	accepted := c.s.mu.reserve.prove(c, owner)
	c.s.mu.Unlock()
	if !accepted {
		c.s.stats.Refused.Add(1)
		c.refuse(fmt.Sprintf("%s already has %d connections beyond the connection limits", c.api.Principal, provenMax))
		c.close()
	}
}
