package admin

import (
	"context"
	"crypto/x509"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Console is the web console. It gets every path that is not one of this package, and checks its visitors itself.
type Console interface {
	http.Handler
	// Close ends its streams and connections.
	Close()
}

// Host is all that a console gets of its broker. It lends no right: a connection has those of its user.
type Host interface {
	// Entry says who gets in at this moment.
	Entry() Entry
	// LogIn checks the visitor's password. holds reports from then on whether it is still that user's.
	LogIn(ctx context.Context, v Visitor) (who kafka.Principal, holds func() bool, err error)
	// Certified is the user that a certificate names; empty: it is no login for clients.
	Certified(shown *x509.Certificate) kafka.Principal
	// Dial connects to the broker at an address of the metadata, as a client that has logged in and comes from there.
	Dial(ctx context.Context, address string, who kafka.Principal, from netip.AddrPort) (net.Conn, error)
}

// Entry is what a broker says about itself and its ways in.
type Entry struct {
	// Starting says what the broker waits for; then nothing else is set.
	Starting string
	Broker   kafka.BrokerID
	Address  string // its own, for Dial
	Enforced bool   // access rules are
	// Revision grows with every change of the metadata here: of topics, leaders, rules and settings.
	Revision int64
	// Open: some listener takes clients that do not say who they are. Passwords: some listener takes those.
	Open, Passwords bool
}

// withConsole leaves the routes of this package as they are without a console.
func withConsole(console Console, own http.Handler) http.Handler {
	if console == nil {
		return own
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		first, _, _ := strings.Cut(strings.TrimLeft(r.URL.Path, "/"), "/")
		if slices.Contains([]string{"metrics", "livez", "readyz", "healthz", "v1", "debug"}, first) {
			own.ServeHTTP(w, r)
			return
		}
		console.ServeHTTP(w, r)
	})
}
