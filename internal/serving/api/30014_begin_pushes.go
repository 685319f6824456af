package api

// BeginPushes, key 30014: a leader asks this broker to take records without fetching them. After the answer the
// connection belongs to package push.

import (
	"net"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/security/auth"
)

// Pushes are the streams of this broker; *push.Streams is the real one.
type Pushes interface {
	// To is the way to a follower. It never waits.
	To(follower kafka.BrokerID) partition.Pusher
	// Serve takes what a leader pushes, until the connection ends.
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

// Heir is who has the connection after the reply to the last request, until it ends; nil: requests go on. The reader asks.
func (c *Conn) Heir() func(net.Conn) { return c.heir }
