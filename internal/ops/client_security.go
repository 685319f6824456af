package ops

import (
	"context"
	"crypto/tls"
	"net"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/client"
)

// Secured holds the TLS and SASL configuration for connections to brokers. The zero value uses neither.
type Secured struct {
	TLS  *tls.Config // TLS has no server name; that is set for each connection.
	Sasl []sasl.Mechanism
	// Network, if not nil, replaces the machine's real network and name resolution.
	Network vnet.Net
	// customDial, if not nil, opens all connections instead of the network. The console uses it.
	customDial Dialer
}

// Opposite returns a configuration for probing which protocol a listener speaks. It has no TLS if s has TLS, and
// otherwise TLS without certificate verification.
func (s Secured) Opposite() Secured {
	opposite := s.plain()
	if s.TLS == nil {
		opposite.TLS = &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12}
	}
	return opposite
}

// plain returns a copy of s that uses the same network but no TLS and no SASL.
func (s Secured) plain() Secured { return Secured{Network: s.Network, customDial: s.customDial} }

// options returns the franz-go options for this TLS and SASL configuration.
func (s Secured) options() []kgo.Opt {
	opts := []kgo.Opt{kgo.Dialer(s.Dial)}
	if len(s.Sasl) > 0 {
		opts = append(opts, kgo.SASL(s.Sasl...))
	}
	return opts
}

// Dial opens a connection to a broker, including the TLS handshake if TLS is configured.
func (s Secured) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if s.customDial != nil {
		return s.customDial(ctx, address)
	}
	conn, err := s.dialNetwork(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return client.Encrypt(ctx, conn, s.TLS, address)
}
