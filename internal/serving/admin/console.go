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
	"holdfast/internal/security/access"
	"holdfast/internal/security/login"
)

// Console is the web console. It receives every request whose path this package does not serve, and does its own
// authentication.
type Console interface {
	http.Handler
	// Link returns the URL path and query at which a browser opens the console. The query may contain an access
	// key.
	Link() (string, error)
	// Close closes the console's streams and connections.
	Close()
}

// ConsoleLink returns the URL path and query of this broker's console, or an error if there is no console.
func (s *Server) ConsoleLink() (string, error) {
	if s.console == nil {
		return "", errors.New("this broker has no console")
	}
	return s.console.Link()
}

// SeemsLocal reports whether a request comes from a loopback address and has no proxy header such as
// X-Forwarded-For. The result is not proof, because some proxies add no header.
func SeemsLocal(r *http.Request) bool {
	forwarded := slices.ContainsFunc([]string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Real-Ip", "Via"},
		func(name string) bool { return r.Header.Get(name) != "" })
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	return err == nil && from.Addr().Unmap().IsLoopback() && !forwarded
}

// Host is the console's only interface to its broker. It grants no extra permissions: each connection has the
// permissions of the console user.
type Host interface {
	// Entry returns the broker's current state and the kinds of authentication that it accepts.
	Entry() Entry
	// LogIn checks the password of an HTTP client. The returned function `holds` reports at any later time whether
	// that password is still valid for the user.
	LogIn(ctx context.Context, v HTTPCaller) (who kafka.Principal, holds func() bool, err error)
	// LogInWithToken checks the token that identifies a user of single sign-on. `from` is the browser's
	// address. It must be called only if single sign-on is configured.
	LogInWithToken(ctx context.Context, from, token string) (login.Identity, error)
	// Certified returns the principal of a client certificate, or "" if no Kafka listener would authenticate a
	// client with that certificate.
	Certified(shown *x509.Certificate) kafka.Principal
	// Allows predicts whether the broker would authorize a request, and audits nothing. An empty q.Name stands for at
	// least one resource of the type, and a name with access.SubjectPrefix for a subject.
	Allows(q access.Request) bool
	// Dial connects to the broker that advertises `address`. The broker treats the connection as authenticated as
	// `who` and as coming from the address `from`.
	Dial(ctx context.Context, address string, who User, from netip.AddrPort) (net.Conn, error)
}

// User is a user of the console, with the display name and the groups from the user's token.
type User struct {
	Principal   kafka.Principal
	DisplayName string
	Groups      access.UserGroups
}

// Entry describes a broker to its console: the broker's identity, its state, and how users can authenticate.
type Entry struct {
	// Starting describes what the broker is waiting for during startup. If it is set, all other fields are empty.
	Starting string
	Cluster  string // The cluster id.
	Broker   kafka.BrokerID
	Address  string // This broker's address, for use with Host.Dial.
	Enforced bool   // True if ACLs are enforced.
	// Revision increases with every metadata change on this broker, such as a change of topics, leaders, ACLs or
	// configs.
	Revision int64
	// LiveBrokers changes whenever a broker is fenced, is unfenced or restarts.
	LiveBrokers string
	// Large is true if the cluster has too many partitions to request them all at once.
	Large bool
	// Open is true if some listener accepts unauthenticated clients. Passwords is true if some listener accepts
	// passwords.
	Open, Passwords bool
	// Hangs is a message that the broker's disk hangs, so that console pages would get no responses. It is empty
	// while the disk works.
	Hangs string
}

// withConsole returns a handler that sends this package's routes to `own` and all other paths to the console.
// Without a console it returns `own`.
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
