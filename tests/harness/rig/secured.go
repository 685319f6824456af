package rig

import (
	"context"
	"crypto/tls"
	"crypto/x509/pkix"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"holdfast/internal/security/certs/certstest"
)

// Secured reports whether the test clients must use TLS and SASL authentication (HOLDFAST_RIG_SECURED=1).
func Secured() bool { return os.Getenv("HOLDFAST_RIG_SECURED") == "1" }

// secured holds the TLS configuration that all brokers and clients of a test process share.
var secured struct {
	sync.Mutex
	keys    string // keys is the path of the brokers' keystore. It is empty until the keystore is created.
	clients *tls.Config
	at      map[string]bool      // at holds the broker addresses that require TLS and SASL.
	logins  map[string][]kgo.Opt // logins holds the options that SetLogin has registered, by address.
}

// User and Password are the SASL credentials of the test clients.
const (
	User     = "rig"
	Password = "rig-password"
)

// Secure returns the broker settings for TLS and SASL/PLAIN. It also registers `addr` as secured, so that clients
// created with Options use TLS and authenticate there.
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

// Authority returns the path of the PEM file with the CA certificate that clients of secured brokers trust. Secure
// writes the file.
func Authority() string { return filepath.Join(buildDir(), "authority.pem") }

// ClientTLS returns the TLS configuration for clients of secured brokers. Secure must have been called first.
func ClientTLS() *tls.Config {
	secured.Lock()
	defer secured.Unlock()
	return secured.clients.Clone()
}

// Secured returns a copy of the broker's configuration with a SASL_SSL listener that accepts the test user.
func (p Place) Secured(tb testing.TB) Place {
	tb.Helper()
	p.Set, p.Listeners = append(withUser(Secure(tb, p.Addr)), p.Set...), "SASL_SSL://"+p.Addr
	return p
}

// withUser appends a JAAS setting that defines the test user on the broker. Without the setting, the user would
// have to be created first.
func withUser(settings []string) []string {
	return append(settings, "listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule "+
		"required user_"+User+`="`+Password+`";`)
}

// Tool returns a holdfast command for this broker that can read the cluster's broker secret. The secret
// authenticates the command to manage users and ACLs.
func (p Place) Tool(ctx context.Context, binary string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, binary, append(args, "-b", p.Addr)...)
	cmd.Env = append(os.Environ(), "XDG_CONFIG_HOME="+p.Shared)
	return cmd
}

// LoginArgs returns the TLS and SASL options of Login as -X arguments for kcat and holdfast commands. It returns
// nil if `addr` is not secured.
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

// Login returns the franz-go TLS and SASL options for the brokers at `addr` (host:port, separated by commas). It
// returns nil if these brokers are not secured.
func Login(addr string) []kgo.Opt {
	first, _, _ := strings.Cut(addr, ",")
	secured.Lock()
	defer secured.Unlock()
	if !secured.at[first] {
		return slices.Clone(secured.logins[first])
	}
	return []kgo.Opt{kgo.DialTLSConfig(secured.clients.Clone()), kgo.SASL(plain.Auth{User: User, Pass: Password}.AsMechanism())}
}

// SetLogin makes the franz-go clients of `addr` use these TLS and SASL options. It is for brokers that a test has
// secured without Secure. Further options override the defaults of Options.
func SetLogin(addr string, options ...kgo.Opt) {
	secured.Lock()
	defer secured.Unlock()
	if secured.logins == nil {
		secured.logins = map[string][]kgo.Opt{}
	}
	secured.logins[addr] = options
}
