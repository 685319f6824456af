package connect

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"holdfast/internal/cli/client"
	"holdfast/internal/cli/command"
	"holdfast/internal/platform/vfs"
)

// Secured is how the connections to brokers are encrypted, and how they log in. The zero
// value does neither.
type Secured struct {
	tls  *tls.Config // without the broker's name
	sasl []sasl.Mechanism
	// through makes the connections in place of the network; nil: it does not.
	through Dialer
}

// Secure reads what the properties name.
func Secure(s client.Settings) (Secured, error) {
	if err := s.Check(); err != nil {
		return Secured{}, command.Usagef("%v", err)
	}
	encrypted, err := s.TLS(vfs.OS{})
	if err != nil {
		return Secured{}, err
	}
	login, err := s.SASL(vfs.OS{})
	return Secured{tls: encrypted, sasl: login}, err
}

// opposite is for asking who is there: without TLS where s has it, and else with TLS that trusts anybody.
func (s Secured) opposite() Secured {
	if s.tls != nil {
		return Secured{through: s.through}
	}
	return Secured{through: s.through, tls: &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12}}
}

// options are those of a client that connects in this way.
func (s Secured) options() []kgo.Opt {
	opts := []kgo.Opt{kgo.Dialer(s.dial)}
	if len(s.sasl) > 0 {
		opts = append(opts, kgo.SASL(s.sasl...))
	}
	return opts
}

// dial connects to a broker.
func (s Secured) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if s.through != nil {
		return s.through(ctx, address)
	}
	conn, err := (&net.Dialer{Timeout: DialMax}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return s.encrypt(ctx, conn, address)
}

// encrypt begins TLS on a new connection, where connections are encrypted. It closes the
// connection when that fails.
func (s Secured) encrypt(ctx context.Context, conn net.Conn, address string) (net.Conn, error) {
	if s.tls == nil {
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
		return client.ForHost(s.tls, host)
	}
	return client.ForHost(s.tls, address)
}

// The environment's names of client properties: HOLDFAST_CLIENT_SASL_PASSWORD is
// sasl.password.
const clientEnv = "HOLDFAST_CLIENT_"

// propertiesInEnvironment returns the client properties of the environment as options of -X.
func (a *App) propertiesInEnvironment() ([]string, error) {
	names := map[string]string{}
	for _, o := range clientOptions {
		names[envName(o.name)] = o.name
	}
	for _, p := range client.Properties() {
		names[envName(p.Name)] = p.Name
	}
	var options []string
	for _, line := range a.Streams.Env {
		key, value, _ := strings.Cut(line, "=")
		if !strings.HasPrefix(key, clientEnv) {
			continue
		}
		if names[key] == "" {
			return nil, command.Usagef("%s: no client property has that name; -X list shows all of them", command.Clean(key))
		}
		options = append(options, names[key]+"="+value)
	}
	slices.Sort(options) // the same every time, whatever the order of the environment
	return options, nil
}

func envName(property string) string {
	return clientEnv + strings.ToUpper(strings.ReplaceAll(property, ".", "_"))
}

// WithFullPaths makes the files of options findable from everywhere, as a profile needs it.
func WithFullPaths(options []string) ([]string, error) {
	all := slices.Clone(options)
	for i, o := range all {
		name, value, _ := strings.Cut(o, "=")
		p, ok := client.Find(name)
		if !ok || !p.File || value == "" || value == "probe" {
			continue
		}
		full, err := filepath.Abs(value)
		if err != nil {
			return nil, err
		}
		all[i] = name + "=" + full
	}
	return all, nil
}

// shownOptions are options as they may be printed.
func shownOptions(options []string) (shown []string) {
	for _, o := range options {
		shown = append(shown, client.Show(o))
	}
	return shown
}
