package peer

import (
	"context"
	"fmt"
	"net"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Tunnel makes a proven connection to a broker, sealed like any other, and gives it up to the guest of a console that
// the message names. The caller speaks on it as that client, and closes it. A broker of an older version is
// ErrUnsupportedVersion.
func (p *Peers) Tunnel(broker kafka.BrokerID, guest []byte) (net.Conn, error) {
	return p.giveAway(p.ctx, broker, func(c *connection) error { return c.handOver(guest) })
}

// Pushes makes such a connection, on which the broker has agreed to take the pushes of this one. The caller closes it.
func (p *Peers) Pushes(ctx context.Context, follower kafka.BrokerID) (net.Conn, error) {
	return p.giveAway(ctx, follower, func(c *connection) error {
		var answer wire.BeginPushesResponse
		if err := c.ask(wire.KeyBeginPushes, &wire.BeginPushesRequest{BrokerID: int32(c.self.Broker)}, &answer); err != nil {
			return err
		}
		if code := kafka.ErrorCode(answer.ErrorCode); code != kafka.ErrNone {
			return fmt.Errorf("broker %d takes no pushes: %w", follower, code)
		}
		return nil
	})
}

// giveAway makes a proven connection that carries no requests after those of agree.
func (p *Peers) giveAway(ctx context.Context, broker kafka.BrokerID, agree func(*connection) error) (net.Conn, error) {
	at := p.Address(broker)
	if at == "" {
		return nil, ErrUnknown
	}
	l := newLink(p, linkKey{broker: broker, purpose: Report})
	defer context.AfterFunc(ctx, l.end)()
	c, err := l.open(at, false)
	if err != nil {
		return nil, err
	}
	if err = c.nc.SetDeadline(c.now().Add(proofMax)); err == nil {
		err = agree(c)
	}
	if err == nil {
		err = c.nc.SetDeadline(time.Time{})
	}
	if err != nil {
		c.fail(ErrClosed)
		return nil, err
	}
	return c.stream, nil
}

func (c *connection) handOver(guest []byte) error {
	q, answer := wire.NewSASLAuthenticateRequest(), wire.NewSASLAuthenticateResponse()
	q.SASLAuthBytes = guest
	if err := c.ask(wire.KeySASLAuthenticate, &q, &answer); err != nil {
		return err
	}
	if answer.ErrorCode != int16(kafka.ErrNone) { // the connection is still a broker's, and must not get to the guest
		return fmt.Errorf("broker %d runs an older version, which a console cannot ask: %w", c.other.Broker, kafka.ErrUnsupportedVersion)
	}
	return nil
}
