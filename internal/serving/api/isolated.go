package api

// An isolated broker has not heard from the controller for a session. Its metadata may be outdated, so clients have to
// ask another broker. But Java and librdkafka ask a broker that they are connected to, and so would ask this one
// for ever. The broker cannot simply refuse all clients, because the whole quorum may be down. It makes them turn elsewhere:
//
//	request                           when                         besides the response
//	Fetch                             refused, and has no records  a throttle time, and the connection is closed
//	Produce                           refused                      the same
//	ShareFetch                        refused                      a throttle time
//	Metadata, FindCoordinator         asked again after a second   the connection is closed
//
// "Refused" means NOT_LEADER_OR_FOLLOWER for a partition that the metadata here gives to this broker. While a throttle
// time lasts, Java sends its requests for metadata to other brokers (KIP-219), even if it has connected again.
//
// Deviations from Apache Kafka:
//   - An isolated Kafka broker goes on answering as the leader and coordinator, and its clients wait there.

import (
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

const (
	// isolatedThrottleMillis is as long as Java's longest pause between two requests for metadata.
	isolatedThrottleMillis = 1000
	// isolatedAnswers is how long one connection gets an isolated broker's metadata. A tool that asks once is not disturbed.
	isolatedAnswers = time.Second
)

// asksInTurn reports whether the client needs none of this: a broker, or franz-go, which sends each request for metadata to
// another broker by itself. Our commands use franz-go, and need their connections while the quorum is down.
func (c *Conn) asksInTurn() bool {
	s := c.Software.Load()
	return isBroker(c) || s != nil && s.Name == "kgo"
}

// closeIfAskedAgain makes a response to Metadata or FindCoordinator the connection's last, if the client keeps asking
// this broker while it is isolated, and gets no records in between.
func (a *API) closeIfAskedAgain(r *Request, reply *Reply) *Reply {
	c := r.Conn
	if !a.o.Broker.IsIsolated() || c.asksInTurn() {
		c.askedIsolated.Store(nil)
		return reply
	}
	c.askedIsolated.CompareAndSwap(nil, new(r.Received))
	if first := c.askedIsolated.Load(); first != nil && r.Received.Sub(*first) >= isolatedAnswers {
		return closeAsIsolated(reply)
	}
	return reply
}

// closeAsIsolated makes a response the connection's last, unless it closes the connection for another reason.
func closeAsIsolated(reply *Reply) *Reply {
	if !reply.Dropped() {
		reply.Because("this broker has no contact with the controller, and the client should ask another").MakeLast()
	}
	return reply
}

// mayHaveOtherLeader reports whether a partition may have got a new leader of which this broker has not heard.
func (a *API) mayHaveOtherLeader(p meta.Partition) bool {
	return a.o.Broker.IsIsolated() && len(p.ISR)+len(p.ELR) > 1
}

// doubtedLeader returns this broker's id while it is isolated, and otherwise NoBroker.
func (a *API) doubtedLeader() kafka.BrokerID {
	if a.o.Broker.IsIsolated() {
		return a.o.Self
	}
	return kafka.NoBroker
}
