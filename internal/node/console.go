package node

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"net"
	"net/netip"
	"reflect"
	"slices"

	"holdfast/internal/config"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/api"
)

// consoleHost is the broker as its console sees it. The console takes only the logins that some listener takes.
type consoleHost struct{ n *Node }

// newConsole is nil where there is none.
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
	return admin.Entry{Broker: n.dir.Identity().NodeID, Address: h.address(), Revision: h.revision(), Hangs: n.turnedAway(),
		Enforced: n.broker.Settings().Access.Mode == config.SecurityEnforce, Passwords: passwordListener(c) != "",
		Cluster: n.identity().Cluster.String(), Large: n.isLarge(n.quorum.Image()),
		Open: slices.ContainsFunc(c.Listeners, func(l config.Listener) bool { return !l.Proves() })}
}

// link answers admin.ConsoleLinkRoute.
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
	link := admin.ConsoleLink{Broker: h.n.dir.Identity().NodeID, Scheme: "http", Listen: h.n.adminAt, Path: path,
		Root: h.n.o.Config.AdminConsolePath}
	if h.n.o.Config.AdminTLS != nil {
		link.Scheme = "https"
	}
	return json.Marshal(link)
}

// revision counts a change twice: when it is in the image, and when the settings have followed.
func (h consoleHost) revision() int64 {
	return int64(h.n.quorum.Image().Offset()) + int64(h.n.broker.Applied())
}

// address is where other brokers reach this one.
func (h consoleHost) address() string {
	at := slices.IndexFunc(h.n.bound, func(b Bound) bool { return b.Name == h.n.o.Config.InterBrokerListener })
	return h.n.bound[max(at, 0)].Advertised.String()
}

// passwordListener is the first listener that takes passwords, and demands no more than the console; empty: none does.
func passwordListener(c *config.Broker) string {
	return listenerWith(c, c.AdminTLS, passwordMechanisms...)
}

var passwordMechanisms = []string{kafka.Plain, kafka.ScramSHA256, kafka.ScramSHA512}

// listenerWith is the first listener that takes one of the mechanisms, and demands no more than a door with its own TLS.
func listenerWith(c *config.Broker, own *config.TLS, mechanisms ...string) string {
	isWanted := func(m string) bool { return slices.Contains(mechanisms, m) }
	for _, l := range c.Listeners {
		if slices.ContainsFunc(c.Login(l.Name).Mechanisms, isWanted) && !demandsMore(l.TLS, own) {
			return l.Name
		}
	}
	return ""
}

// demandsMore reports whether a listener wants a certificate that a visitor of the admin listener need not have.
func demandsMore(listener, own *config.TLS) bool {
	if listener == nil || listener.ClientAuth != config.ClientAuthRequired {
		return false
	}
	return own == nil || own.ClientAuth != config.ClientAuthRequired || !reflect.DeepEqual(listener.Truststore, own.Truststore)
}

// LogIn implements admin.Host.
func (h consoleHost) LogIn(ctx context.Context, v admin.Visitor) (kafka.Principal, func() bool, error) {
	listener := passwordListener(h.n.o.Config)
	if listener == "" || !h.n.built.Load() {
		return "", nil, errors.New("no listener of this broker takes passwords")
	}
	return h.n.api.CheckGuest(ctx, listener, api.Visitor{From: v.From, Encrypted: v.Encrypted, User: v.User, Password: v.Password})
}

// Certified implements admin.Host. A certificate that only the admin listener trusts is for metrics, and no login.
func (h consoleHost) Certified(shown *x509.Certificate) kafka.Principal {
	c := h.n.o.Config
	if c.AdminTLS == nil || !slices.ContainsFunc(c.Listeners, func(l config.Listener) bool { return namesAlike(l, c.AdminTLS) }) {
		return ""
	}
	who, err := h.n.adminDoor.User(shown)
	if err != nil {
		return ""
	}
	return who
}

// namesAlike reports whether a listener names its clients by their certificates as the admin listener does.
func namesAlike(l config.Listener, own *config.TLS) bool {
	if l.Login() || l.TLS == nil || l.TLS.ClientAuth == config.ClientAuthNone {
		return false
	}
	return reflect.DeepEqual(l.TLS.Truststore, own.Truststore) && reflect.DeepEqual(l.TLS.Users, own.Users)
}

// Dial implements admin.Host. Only members of the cluster are ever connected to.
func (h consoleHost) Dial(_ context.Context, address string, who kafka.Principal, from netip.AddrPort) (net.Conn, error) {
	n, guest := h.n, api.Guest{Principal: who, From: from}
	failed := func(err error) error { return &net.OpError{Op: "dial", Net: "tcp", Err: err} } // the client tries another broker then
	if !n.ready.Load() {
		return nil, failed(kafka.ErrBrokerNotAvailable)
	}
	member := h.memberAt(address)
	if address == h.address() || member == n.dir.Identity().NodeID {
		near, far := vnet.Pipe()
		go n.server.ServeGuest(far, n.o.Config.InterBrokerListener, guest) // the server waits for it
		return near, nil
	}
	nc, err := n.peers.Tunnel(member, guest.Message())
	if err != nil {
		return nil, failed(err)
	}
	return nc, nil
}

// memberAt is NoBroker for an address that no member has. One that is gone may have left its address to a live one.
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
