package rig

import (
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"holdfast/internal/security/certs/certstest"
)

// Secured reports whether clients of the rigs use TLS and log in.
func Secured() bool { return os.Getenv("HOLDFAST_RIG_SECURED") == "1" }

// secured is what brokers and clients of a test process share.
var secured struct {
	sync.Mutex
	keys    string // the broker's key store; empty: not made yet
	clients *tls.Config
	at      map[string]bool // addresses where clients need both
}

// User and Password are the login of the rigs' clients.
const (
	User     = "rig"
	Password = "rig-password"
)

// Secure returns the settings of a broker that takes clients with TLS and a login at the
// address. Clients with Options know what they need there.
func Secure(tb certstest.TB, addr string) []string {
	tb.Helper()
	secured.Lock()
	defer secured.Unlock()
	if secured.keys == "" {
		authority := certstest.New(tb)
		own := authority.Issue(tb, pkix.Name{CommonName: "broker"}, 24*time.Hour)
		file := filepath.Join(buildDir(), "broker.pem")
		if err := os.MkdirAll(buildDir(), 0o755); err != nil {
			tb.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(own.KeyPEM(tb)+own.PEM()+authority.PEM()), 0o600); err != nil {
			tb.Fatal(err)
		}
		if err := os.WriteFile(Authority(), []byte(authority.PEM()), 0o644); err != nil {
			tb.Fatal(err)
		}
		secured.keys, secured.clients = file, &tls.Config{RootCAs: authority.Pool(), ServerName: "localhost"}
	}
	if secured.at == nil {
		secured.at = map[string]bool{}
	}
	secured.at[addr] = true
	return []string{"ssl.keystore.type=PEM", "ssl.keystore.location=" + secured.keys, "sasl.enabled.mechanisms=PLAIN"}
}

// Authority is a PEM file with the certificate that clients of secured brokers trust. Secure
// writes it.
func Authority() string { return filepath.Join(buildDir(), "authority.pem") }

// ClientTLS is what clients of secured brokers encrypt with. Secure makes it.
func ClientTLS() *tls.Config {
	secured.Lock()
	defer secured.Unlock()
	return secured.clients.Clone()
}

// Secured is the place with TLS and a login, for the user of the rigs.
func (p Place) Secured(tb testing.TB) Place {
	tb.Helper()
	p.Set, p.Listeners = append(withUser(Secure(tb, p.Addr)), p.Set...), "SASL_SSL://"+p.Addr
	return p
}

// withUser has a broker know the user of the rigs, who is otherwise to be created.
func withUser(settings []string) []string {
	return append(settings, "listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule "+
		"required user_"+User+`="`+Password+`";`)
}

// Tool is a command of the product as somebody runs it who can read the secret of the brokers at
// the place: that is a login for whoever manages users and access rules.
func (p Place) Tool(ctx context.Context, binary string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, binary, append(args, "-b", p.Addr)...)
	cmd.Env = append(os.Environ(), "XDG_CONFIG_HOME="+p.Shared)
	return cmd
}

// LoginArgs are Login's options as arguments of kcat and of commands of the product.
func LoginArgs(addr string) (args []string) {
	if Login(addr) == nil {
		return nil
	}
	for _, option := range []string{"security.protocol=SASL_SSL", "sasl.mechanisms=PLAIN", "sasl.username=" + User,
		"sasl.password=" + Password, "ssl.ca.location=" + Authority(), "ssl.endpoint.identification.algorithm=none"} {
		args = append(args, "-X", option)
	}
	return args
}

// Login is how a client reaches the brokers at addr (host:port, separated by commas).
func Login(addr string) []kgo.Opt {
	first, _, _ := strings.Cut(addr, ",")
	secured.Lock()
	defer secured.Unlock()
	if !secured.at[first] {
		return nil
	}
	return []kgo.Opt{kgo.DialTLSConfig(secured.clients.Clone()), kgo.SASL(plain.Auth{User: User, Pass: Password}.AsMechanism())}
}
