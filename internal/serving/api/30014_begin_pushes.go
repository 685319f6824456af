package api

// BeginPushes, key 30014. A leader sends it to start pushing records to this broker, which then need not fetch
// them. After the response, package push takes over the connection.

import (
	"net"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/security/auth"
)

// Pushes is this broker's set of push replication streams. *push.Streams implements it.
type Pushes interface {
	// To returns the stream on which this broker pushes records to the follower. It never blocks.
	To(follower kafka.BrokerID) partition.Pusher
	// Serve receives the records that a leader pushes, until the connection closes.
	Serve(leader kafka.BrokerID, nc net.Conn)
}

func beginPushes(streams Pushes, r *Request, from auth.Identity, q *wire.BeginPushesRequest) *Reply {
	out := wire.NewBeginPushesResponse()
	switch {
	case kafka.BrokerID(q.BrokerID) != from.Broker:
		return r.drop("a broker sent a request in the name of another one", "broker", from.Broker, "for", q.BrokerID)
	case streams == nil:
		out.ErrorCode = int16(kafka.ErrUnsupportedVersion)
	default:
		r.Conn.heir = func(nc net.Conn) { streams.Serve(from.Broker, nc) }
	}
	return respond(r, &out)
}

// NextOwner returns the function that takes over the connection after the response to the last request, or nil if
// the connection continues with Kafka requests. Only the connection's reader goroutine may call it.
func (c *Conn) NextOwner() func(net.Conn) { return c.heir }
