package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/certs"
	"holdfast/internal/serving/admin"
	"holdfast/internal/serving/server"
)

// enableTLS loads a listener's certificate, and keeps reloading it until the context `background` ends. It does
// nothing for a listener without TLS.
func (n *Node) enableTLS(background context.Context, listener *server.Listener, l config.Listener) error {
	if l.TLS == nil {
		return nil
	}
	source, err := certs.Open(certs.Options{Name: l.Name, Host: l.Advertised.Host, TLS: *l.TLS,
		FS: n.o.Env.FS, Clock: n.o.Env.Clock, Log: n.o.Log})
	if err != nil {
		return fmt.Errorf("listener %s: %w", l.Name, err)
	}
	listener.TLS, listener.User = source.Config, source.User
	n.certificates = append(n.certificates, source)
	n.group.Go(func() { source.Run(background) })
	return nil
}

// withTLS wraps an HTTP listener in TLS if TLS is configured. Each handshake uses the current certificate, so
// reloads take effect without a restart.
func withTLS(l net.Listener, listener *server.Listener) net.Listener {
	current := listener.TLS
	if current == nil {
		return l
	}
	return tls.NewListener(l, &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return current(), nil }})
}

// forwardReloads makes every listener reload its certificates and its keytab whenever a reload is requested, until ctx ends.
func (n *Node) forwardReloads(ctx context.Context) {
	for {
		select {
		case <-n.o.Reloads:
			for _, s := range n.certificates {
				s.Reload()
			}
			for _, a := range n.acceptors {
				a.Reload()
			}
		case <-ctx.Done():
			return
		}
	}
}

// maxExpiryWarnings is the number of expiry warnings for one listener after which further client CA certificates
// get no warning. A CA bundle may contain hundreds of certificates.
const maxExpiryWarnings = 3

// oldCertificates returns two lists of warnings: `expired` for certificates that already prevent clients from
// connecting, and `aged` for certificates that may do so or will soon.
func (n *Node) oldCertificates() (expired, aged []string) {
	now := n.o.Env.Clock.Now()
	for _, c := range n.certificates {
		room := len(aged) + maxExpiryWarnings
		for _, e := range c.Expiries(now) {
			text, refuses := e.Describe(now)
			line := fmt.Sprintf("listener %s: %s", c.Name(), text)
			switch {
			case refuses:
				expired = append(expired, line)
			case now.After(e.RenewBy) && (len(aged) < room || e.Role != certs.OtherClientCA):
				aged = append(aged, line)
			}
		}
	}
	return expired, aged
}

// missingListeners returns a warning about listeners that other live brokers have and this broker lacks, or "" if
// there are none.
func missingListeners(image *meta.Image, self kafka.BrokerID) string {
	own := image.Broker(self)
	if own == nil || !own.Role.HoldsPartitions() {
		return ""
	}
	var names []string
	for _, b := range image.Hosts() {
		for _, e := range b.Endpoints {
			if _, has := own.Endpoint(e.Listener); !has && b.IsLive() {
				names = append(names, e.Listener)
			}
		}
	}
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return fmt.Sprintf("this broker lacks listeners that others have (%s): their clients cannot reach the partitions that it leads",
		strings.Join(slices.Compact(names), ", "))
}

// openListeners returns a warning for each listener that accepts unauthenticated clients from other machines. The
// warning explains the consequence in the given security mode.
func openListeners(list []config.Listener, bound []Bound, mode string) (open []string) {
	means := "whoever reaches it can read, change and delete everything; docs/guide/security.md shows how to close it"
	if mode == config.SecurityEnforce {
		means = "they may do what ACLs allow " + string(kafka.Anonymous) + "; once no client needs the listener, remove it from " +
			"listeners and advertised.listeners"
	}
	for i, l := range list {
		if !l.Proves() && !config.IsLoopback(bound[i].Address) {
			open = append(open, fmt.Sprintf("%s on %s takes clients from other machines without a login: %s",
				l.Name, bound[i].Address, means))
		}
	}
	return open
}

func (n *Node) openListeners() []string {
	return openListeners(n.o.Config.Listeners, n.bound, n.broker.Settings().Access.Mode)
}

func (n *Node) fillCertificates(v *admin.View) {
	for _, c := range n.certificates {
		v.Certificates = append(v.Certificates, admin.Certificate{Listener: c.Name(), Expires: c.Expires()})
	}
}
