package admin

import (
	"context"
	"crypto/x509"
	"errors"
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
	// Link is the path and query at which a browser gets in. It may hold a key.
	Link() (string, error)
	// Close ends its streams and connections.
	Close()
}

// ConsoleLinkRoute answers with a ConsoleLink. It is served on the port for clients alone: whoever gets in there can
// already do all that a link allows, and whoever reads metrics cannot.
const ConsoleLinkRoute = "/v1/console-link"

// ConsoleLink says where a browser opens the console of one broker.
type ConsoleLink struct {
	Broker kafka.BrokerID `json:"broker"`
	Scheme string         `json:"scheme"`
	Listen string         `json:"listen"` // HOST:PORT, as it is bound
	Path   string         `json:"path"`   // with Root and its query
	Root   string         `json:"root"`   // admin.console.path
}

// ConsoleLink is Console.Link.
func (s *Server) ConsoleLink() (string, error) {
	if s.console == nil {
		return "", errors.New("this broker has no console")
	}
	return s.console.Link()
}

// SeemsLocal reports whether a request comes from loopback, and no proxy says that it speaks for somebody else.
// Not every proxy says so.
func SeemsLocal(r *http.Request) bool {
	forwarded := slices.ContainsFunc([]string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Real-Ip", "Via"},
		func(name string) bool { return r.Header.Get(name) != "" })
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	return err == nil && from.Addr().Unmap().IsLoopback() && !forwarded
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
	Cluster  string // its id
	Broker   kafka.BrokerID
	Address  string // its own, for Dial
	Enforced bool   // access rules are
	// Revision grows with every change of the metadata here: of topics, leaders, rules and settings.
	Revision int64
	// Large: the cluster has too many partitions to ask for all at once.
	Large bool
	// Open: some listener takes clients that do not say who they are. Passwords: some listener takes those.
	Open, Passwords bool
	// Hangs says that its disk does, so that pages would get no answers; empty: it does not.
	Hangs string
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
