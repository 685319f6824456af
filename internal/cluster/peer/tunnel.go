package peer

import (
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
	at := p.Address(broker)
	if at == "" {
		return nil, ErrUnknown
	}
	c, err := newLink(p, linkKey{broker: broker, purpose: Report}).open(at, false)
	if err != nil {
		return nil, err
	}
	if err := c.handOver(guest); err != nil {
		c.fail(ErrClosed)
		return nil, err
	}
	return c.stream, nil
}

func (c *connection) handOver(guest []byte) error {
	if err := c.nc.SetDeadline(c.now().Add(proofMax)); err != nil {
		return err
	}
	q, answer := wire.NewSASLAuthenticateRequest(), wire.NewSASLAuthenticateResponse()
	q.SASLAuthBytes = guest
	if err := c.ask(wire.KeySASLAuthenticate, &q, &answer); err != nil {
		return err
	}
	if answer.ErrorCode != int16(kafka.ErrNone) { // the connection is still a broker's, and must not get to the guest
		return fmt.Errorf("broker %d runs an older version, which a console cannot ask: %w", c.other.Broker, kafka.ErrUnsupportedVersion)
	}
	return c.nc.SetDeadline(time.Time{})
}
