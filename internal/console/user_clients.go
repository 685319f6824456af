package console

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
)

// userClients holds the Kafka clients of a userState. A Kafka client remembers coordinators, leaders and the
// controller, and keeps sending some requests to such a broker after the broker has died or frozen. The clients are
// therefore replaced whenever the set of live brokers changes.
type userClients struct {
	conn, slowConn *ops.Conn
	live           string // live is the admin.Entry.LiveBrokers for which the clients were created.
	requests       int    // requests counts the requests that use the clients. It is guarded by userPool.mu.
}

func newUserClients(dial ops.Dialer, seed, live string, now clock.Clock) (*userClients, error) {
	conn, err := ops.ConsoleConn(dial, seed, clientID, now, kgo.BrokerMaxReadBytes(responseBytesMax), kgo.FetchMaxBytes(responseBytesMax/2))
	if err != nil {
		return nil, err
	}
	slowConn, err := ops.ConsoleConn(dial, seed, clientID, now)
	if err != nil {
		conn.Client.Close()
		return nil, err
	}
	return &userClients{conn: conn, slowConn: slowConn, live: live}, nil
}

func (c *userClients) close() {
	c.conn.Client.Close()
	c.slowConn.Client.Close()
}

// closeLater closes replaced clients after requestTimeout, or when ctx ends. The delay lets the cache finish the
// loads that earlier requests started.
func (c *userClients) closeLater(ctx context.Context, now clock.Clock) {
	go func() {
		clock.Wait(ctx, now, requestTimeout, nil)
		c.close()
	}()
}

// useClients returns the user's clients for one request, and first replaces them if the live brokers have changed.
// `seed` is the address of the local broker. The caller must call `done` when the request ends.
func (s *userPool) useClients(x *userState, seed, live string) (c *userClients, done func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.ctx.Err(); err != nil {
		return nil, nil, err
	}
	if old := x.clients; old == nil || old.live != live {
		fresh, err := newUserClients(x.dial, seed, live, s.clock)
		if err != nil {
			return nil, nil, err
		}
		if x.clients = fresh; old != nil && old.requests == 0 {
			old.closeLater(s.ctx, s.clock)
		}
	}
	c = x.clients
	c.requests++
	return c, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if c.requests--; c.requests == 0 && c != x.clients {
			c.closeLater(s.ctx, s.clock)
		}
	}, nil
}
