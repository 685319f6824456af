package peer

import (
	"context"
	"fmt"
	"net"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Tunnel opens an authenticated connection to a broker, encrypted like any other broker connection, and switches it
// to the identity of the console user named in the message `guest`, with the given groups and display name. The caller
// uses the connection as that client and must close it.
func (p *Peers) Tunnel(broker kafka.BrokerID, guest []byte, groups, displayName string) (net.Conn, error) {
	return p.dialDedicated(p.ctx, broker, func(c *connection) error { return c.handOver(guest, groups, displayName) })
}

// DialPush opens a dedicated, authenticated connection on which the follower has agreed to receive records that
// this broker pushes. The caller must close the connection.
func (p *Peers) DialPush(ctx context.Context, follower kafka.BrokerID) (net.Conn, error) {
	return p.dialDedicated(ctx, follower, func(c *connection) error {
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

// dialDedicated opens an authenticated connection to a broker, runs the handshake `agree` on it, and returns the
// stream to the caller. This package sends no further requests on the connection.
func (p *Peers) dialDedicated(ctx context.Context, broker kafka.BrokerID, agree func(*connection) error) (net.Conn, error) {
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

func (c *connection) handOver(guest []byte, groups, displayName string) error {
	const version = 2 // the first version with tagged fields
	q, answer := wire.NewSASLAuthenticateRequest(), wire.NewSASLAuthenticateResponse()
	q.SASLAuthBytes, q.ConsoleGroups, q.ConsoleName = guest, groups, displayName
	if err := c.askAt(wire.KeySASLAuthenticate, version, &q, &answer); err != nil {
		return err
	}
	// The connection still has a broker's privileges, and must not be handed to the console user.
	if code := kafka.ErrorCode(answer.ErrorCode); code != kafka.ErrNone {
		return fmt.Errorf("broker %d refuses the console's user: %w", c.other.Broker, code)
	}
	return nil
}
