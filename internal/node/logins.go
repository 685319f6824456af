package node

import (
	"context"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"

	"holdfast/internal/config"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/security/certs"
	"holdfast/internal/security/kerberos"
	"holdfast/internal/security/login"
	"holdfast/internal/security/login/jwks"
	"holdfast/internal/serving/loginsvc"
)

// loginOptions builds the options for client authentication. It starts a goroutine for each OAUTHBEARER listener
// that refreshes the JWKS keys until ctx ends.
func (n *Node) loginOptions(ctx context.Context) (loginsvc.Options, error) {
	all := map[string]*jwks.Keys{}
	for _, l := range n.o.Config.Listeners {
		t := n.o.Config.Login(l.Name).Tokens
		if t.Keys == "" {
			continue
		}
		keys, err := jwks.New(jwks.Options{URL: t.Keys, Refresh: t.Refresh, FS: n.o.Env.FS, Net: n.o.Env.Net,
			Clock: n.o.Env.Clock, Log: n.o.Log, RootCAs: providerAuthorities(n.o.Env.FS, t.Truststore),
			Proxy: http.ProxyFromEnvironment})
		if err != nil {
			return loginsvc.Options{}, fmt.Errorf("sasl.oauthbearer.jwks.endpoint.url: %w", err)
		}
		all[l.Name] = keys
		n.group.Go(func() { keys.Run(ctx) })
	}
	n.tokenKeys = all
	key, written := n.loginKey(), map[string]login.StaticUsers{}
	for listener, passwords := range n.o.Config.Container.ScramUsers {
		var err error
		if written[listener], err = login.NewStaticUsers(key, passwords); err != nil {
			return loginsvc.Options{}, fmt.Errorf("KAFKA_CLIENT_USERS: %w", err)
		}
	}
	return loginsvc.Options{Rand: n.o.Env.Rand, Key: key, StaticUsers: written,
		Kerberos:  func(listener string) login.Exchange { return n.acceptors[listener].Exchange() },
		TokenKeys: func(listener string) loginsvc.TokenKeys { return all[listener] }}, nil
}

// openKeytabs reads the keytab of each listener with GSSAPI, and keeps reloading it until ctx ends.
func (n *Node) openKeytabs(ctx context.Context) error {
	n.acceptors = map[string]*kerberos.Acceptor{}
	replays := &kerberos.Replays{}
	for _, l := range n.o.Config.Listeners {
		settings := n.o.Config.Login(l.Name).Kerberos
		if settings == nil {
			continue
		}
		acceptor, err := kerberos.NewAcceptor(kerberos.AcceptorOptions{Settings: *settings, Replays: replays, Getenv: os.Getenv,
			FS: n.o.Env.FS, Clock: n.o.Env.Clock, Log: n.o.Log.With("listener", l.Name)})
		if err != nil {
			return fmt.Errorf("GSSAPI on listener %s: %w", l.Name, err)
		}
		n.acceptors[l.Name] = acceptor
		n.group.Go(func() { acceptor.Run(ctx) })
	}
	return nil
}

// providerAuthorities returns a function that loads the CA certificates for the identity provider from the
// truststore of a JAAS config. It returns nil if no truststore is configured.
func providerAuthorities(fs vfs.FS, t config.Truststore) func() (*x509.CertPool, error) {
	if t.IsZero() {
		return nil
	}
	return func() (*x509.CertPool, error) {
		authorities, err := certs.ReadTruststore(fs, t)
		if err != nil {
			return nil, fmt.Errorf("sasl.jaas.config of OAUTHBEARER: %w", err)
		}
		return certs.Pool(authorities), nil
	}
}

// loginKey returns the key from which decoy credentials for unknown users are derived. The key is the same on all
// brokers that share the broker secret. A broker without a secret has no peers, and uses a random key.
func (n *Node) loginKey() (key [32]byte) {
	if secret := n.secretNow(); !secret.IsZero() {
		return secret.Key("users that do not exist")
	}
	n.o.Env.Rand.Read(key[:])
	return key
}
