package ops

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/client"
)

// Secured is how the connections to brokers are encrypted, and how they log in. The zero
// value does neither.
type Secured struct {
	TLS  *tls.Config // without the broker's name
	Sasl []sasl.Mechanism
	// Network stands in for this machine's network and its name servers; nil: nothing does.
	Network vnet.Net
	// through makes the connections in place of the network; nil: it does not.
	through Dialer
}

// Opposite is for asking who is there: without TLS where s has it, and else with TLS that trusts anybody.
func (s Secured) Opposite() Secured {
	opposite := s.plain()
	if s.TLS == nil {
		opposite.TLS = &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12}
	}
	return opposite
}

// plain takes the same way, without TLS and without a login.
func (s Secured) plain() Secured { return Secured{Network: s.Network, through: s.through} }

// options are those of a client that connects in this way.
func (s Secured) options() []kgo.Opt {
	opts := []kgo.Opt{kgo.Dialer(s.Dial)}
	if len(s.Sasl) > 0 {
		opts = append(opts, kgo.SASL(s.Sasl...))
	}
	return opts
}

// Dial connects to a broker.
func (s Secured) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if s.through != nil {
		return s.through(ctx, address)
	}
	conn, err := s.dialNetwork(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return s.encrypt(ctx, conn, address)
}

func (s Secured) dialNetwork(ctx context.Context, network, address string) (net.Conn, error) {
	if s.Network != nil {
		return s.Network.Dial(address, DialMax)
	}
	return (&net.Dialer{Timeout: DialMax}).DialContext(ctx, network, address)
}

// encrypt begins TLS on a new connection, where connections are encrypted. It closes the
// connection when that fails.
func (s Secured) encrypt(ctx context.Context, conn net.Conn, address string) (net.Conn, error) {
	if s.TLS == nil {
		return conn, nil
	}
	ctx, cancel := context.WithTimeout(ctx, DialMax)
	defer cancel()
	c := tls.Client(conn, s.tlsFor(address))
	if err := c.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("TLS with %s: %w", address, err)
	}
	return c, nil
}

func (s Secured) tlsFor(address string) *tls.Config {
	if host, _, err := net.SplitHostPort(address); err == nil {
		return client.ForHost(s.TLS, host)
	}
	return client.ForHost(s.TLS, address)
}
