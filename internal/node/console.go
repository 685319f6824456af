package node

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"slices"

	"holdfast/internal/config"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/security/login"
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/api"
	"holdfast/internal/serving/report"
)

// consoleHost implements admin.Host, the web console's interface to its broker. The console accepts only the kinds
// of authentication that one of the broker's listeners accepts.
type consoleHost struct{ n *Node }

// newConsole creates the web console. It returns nil if this broker runs without a console.
func newConsole(n *Node) admin.Console {
	if n.o.Console == nil {
		return nil
	}
	return n.o.Console(consoleHost{n})
}

// Entry implements admin.Host.
func (h consoleHost) Entry() admin.Entry {
	n, c := h.n, h.n.o.Config
	if !n.ready.Load() {
		if waits := n.waits.Load(); waits != nil {
			return admin.Entry{Starting: *waits}
		}
		return admin.Entry{Starting: "the broker is starting or stopping"}
	}
	return admin.Entry{Broker: n.dir.Identity().NodeID, Address: h.address(), Revision: h.revision(), Hangs: n.rejectionReason(),
		Enforced: n.broker.Settings().Access.Mode == config.SecurityEnforce, Passwords: passwordListener(c) != "",
		Cluster: n.identity().Cluster.String(), Large: n.isLarge(n.quorum.Image()), LiveBrokers: h.liveBrokers(),
		Open: slices.ContainsFunc(c.Listeners, func(l config.Listener) bool { return !l.Proves() })}
}

// liveBrokers returns the epochs of the unfenced brokers as text. An epoch identifies one run of one broker.
func (h consoleHost) liveBrokers() string {
	var text []byte
	for _, b := range h.n.quorum.Image().Brokers() {
		if !b.Fenced {
			text = fmt.Appendf(text, "%d:%d ", b.ID, b.Epoch)
		}
	}
	return string(text)
}

// link returns the URL parts of this broker's console as JSON. It serves report.ConsoleLinkRoute.Path.
func (h consoleHost) link() ([]byte, error) {
	if why := h.Entry().Starting; why != "" {
		return nil, errors.New(why)
	}
	if !h.n.adminOpen.Load() {
		return nil, errors.New("this broker has no admin listener (admin.listen)")
	}
	path, err := h.n.admin.ConsoleLink()
	if err != nil {
		return nil, err
	}
	link := report.ConsoleLink{Broker: h.n.dir.Identity().NodeID, Scheme: "http", Listen: h.linkAddress(), Path: path,
		Root: h.n.o.Config.AdminConsolePath}
	if h.n.o.Config.AdminTLS != nil {
		link.Scheme = "https"
	}
	return json.Marshal(link)
}

// linkAddress returns the admin listener's address for a link. It keeps the host that admin.listen names, because a
// certificate covers that name rather than the address to which it resolves.
func (h consoleHost) linkAddress() string {
	host := (&url.URL{Host: h.n.o.Config.AdminListen}).Hostname()
	if host == "" {
		return h.n.adminAt
	}
	return net.JoinHostPort(host, (&url.URL{Host: h.n.adminAt}).Port())
}

// revision returns a number that grows twice with each metadata change: once when the change is in the metadata
// image, and again when the broker has applied the change to its settings.
func (h consoleHost) revision() int64 {
	return int64(h.n.quorum.Image().Offset()) + int64(h.n.broker.Applied())
}

// address returns the advertised address of this broker's inter-broker listener.
func (h consoleHost) address() string {
	at := slices.IndexFunc(h.n.bound, func(b Bound) bool { return b.Name == h.n.o.Config.InterBrokerListener })
	return h.n.bound[max(at, 0)].Advertised.String()
}

// passwordListener returns the first listener that accepts passwords and has no stricter client certificate
// requirement than the console. It returns "" if there is none.
func passwordListener(c *config.Broker) string {
	return listenerForMechanisms(c, c.AdminTLS, passwordMechanisms...)
}

var passwordMechanisms = []string{kafka.Plain, kafka.ScramSHA256, kafka.ScramSHA512}

// commonSCRAM returns the SCRAM mechanisms that every listener with SCRAM offers.
func commonSCRAM(c *config.Broker) []string {
	common := []string{kafka.ScramSHA256, kafka.ScramSHA512}
	hasSCRAM := false
	for _, l := range c.Listeners {
		offered := c.Login(l.Name).Mechanisms
		if slices.Contains(offered, kafka.ScramSHA256) || slices.Contains(offered, kafka.ScramSHA512) {
			hasSCRAM = true
			common = slices.DeleteFunc(common, func(m string) bool { return !slices.Contains(offered, m) })
		}
	}
	if !hasSCRAM {
		return nil
	}
	return common
}

// listenerForMechanisms returns the first listener that enables one of the SASL mechanisms and has no stricter
// client certificate requirement than an HTTP endpoint with the TLS settings `own`. It returns "" if there is none.
func listenerForMechanisms(c *config.Broker, own *config.TLS, mechanisms ...string) string {
	isWanted := func(m string) bool { return slices.Contains(mechanisms, m) }
	for _, l := range c.Listeners {
		if slices.ContainsFunc(c.Login(l.Name).Mechanisms, isWanted) && !config.RequiresStricterCert(l.TLS, own) {
			return l.Name
		}
	}
	return ""
}

// LogIn implements admin.Host.
func (h consoleHost) LogIn(ctx context.Context, v admin.HTTPCaller) (kafka.Principal, func() bool, error) {
	listener := passwordListener(h.n.o.Config)
	if listener == "" || !h.n.built.Load() {
		return "", nil, errors.New("no listener of this broker takes passwords")
	}
	return h.n.api.CheckConsoleLogin(ctx, listener, api.HTTPCaller{From: v.From, Encrypted: v.Encrypted, User: v.User,
		Password: v.Password})
}

// LogInWithToken implements admin.Host.
func (h consoleHost) LogInWithToken(ctx context.Context, from, token string) (login.Identity, error) {
	if !h.n.built.Load() {
		return login.Identity{}, errors.New("the broker is starting or stopping")
	}
	return h.n.api.CheckConsoleToken(ctx, h.n.o.Config.ConsoleOIDC, from, token)
}

// Certified implements admin.Host. A certificate that only the admin listener trusts allows reading metrics, but
// does not authenticate a console user.
func (h consoleHost) Certified(shown *x509.Certificate) kafka.Principal {
	c := h.n.o.Config
	if c.AdminTLS == nil || !slices.ContainsFunc(c.Listeners, func(l config.Listener) bool { return sameCertMapping(l, c.AdminTLS) }) {
		return ""
	}
	who, err := h.n.adminDoor.User(shown)
	if err != nil {
		return ""
	}
	return who
}

// sameCertMapping reports whether the listener authenticates clients by certificate, with the same truststore and
// principal mapping as the TLS settings `own`.
func sameCertMapping(l config.Listener, own *config.TLS) bool {
	if l.Login() || l.TLS == nil || l.TLS.ClientAuth == config.ClientAuthNone {
		return false
	}
	return reflect.DeepEqual(l.TLS.Truststore, own.Truststore) && reflect.DeepEqual(l.TLS.Users, own.Users)
}

// Allows implements admin.Host.
func (h consoleHost) Allows(q access.Request) bool { return h.n.built.Load() && h.n.api.WouldAllow(q) }

// Dial implements admin.Host. It connects only to members of the cluster.
func (h consoleHost) Dial(_ context.Context, address string, who admin.User, from netip.AddrPort) (net.Conn, error) {
	n, guest := h.n, api.ConsoleUser{Principal: who.Principal, DisplayName: who.DisplayName, Groups: who.Groups, From: from}
	// A dial error makes the console's Kafka client try another broker.
	failed := func(err error) error { return &net.OpError{Op: "dial", Net: "tcp", Err: err} }
	if !n.ready.Load() {
		return nil, failed(kafka.ErrBrokerNotAvailable)
	}
	member := h.memberAt(address)
	if address == h.address() || member == n.dir.Identity().NodeID {
		near, far := vnet.Pipe()
		// The server waits for this goroutine when it shuts down.
		go n.server.ServeConsoleUser(far, n.o.Config.InterBrokerListener, guest)
		return near, nil
	}
	nc, err := n.peers.Tunnel(member, guest.Message(), string(guest.Groups), guest.DisplayName)
	if err != nil {
		return nil, failed(err)
	}
	return nc, nil
}

// memberAt returns the broker that advertises the address, or NoBroker. An unfenced broker is preferred, because it
// may have taken over the address of a broker that is gone.
func (h consoleHost) memberAt(address string) kafka.BrokerID {
	found := kafka.NoBroker
	for _, b := range h.n.quorum.Image().Brokers() {
		for _, e := range b.Endpoints {
			if (config.Endpoint{Host: e.Host, Port: int(e.Port)}).String() == address && (found == kafka.NoBroker || !b.Fenced) {
				found = b.ID
			}
		}
	}
	return found
}
