package console

import (
	"crypto/tls"
	"net/http"
	"net/netip"
	"net/url"
	"slices"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// hostsOf are the names that the operator has given this broker.
func hostsOf(c *config.Broker) []string {
	hosts := append(slices.Clone(c.AdminConsoleHosts), (&url.URL{Host: c.AdminListen}).Hostname())
	for _, l := range c.Listeners {
		hosts = append(hosts, l.Advertised.Host)
	}
	return hosts
}

// isLocal reports whether the browser runs on this machine. A proxy on it speaks for browsers elsewhere.
func isLocal(r *http.Request) bool {
	forwarded := slices.ContainsFunc([]string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Real-Ip", "Via"},
		func(name string) bool { return r.Header.Get(name) != "" })
	return addressOf(r).Addr().IsLoopback() && !forwarded
}

// addressOf is where a request comes from; the zero one is no address that a broker accepts.
func addressOf(r *http.Request) netip.AddrPort {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(from.Addr().Unmap(), from.Port())
}

// closedTo says why the console does not answer, under the setting admin.console; empty: it does.
func closedTo(local bool, setting string, e admin.Entry) string {
	switch {
	case setting == "all", setting == "auto" && (local || e.Enforced), setting == "loopback" && local:
		return ""
	case setting == "auto" && e.Starting != "":
		return "The broker is starting or stopping."
	case setting == "auto":
		return "The console answers only on the broker's own machine, because access rules are not enforced. " +
			"admin.console=all opens it to everybody who can reach this port."
	case setting == "loopback":
		return "The console answers only on the broker's own machine (admin.console=loopback)."
	}
	return "The console is switched off (admin.console=off)."
}

// admitting lets through those whom the console answers at all.
func (c *Console) admitting(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if why := closedTo(isLocal(r), c.o.Config.AdminConsole, c.o.Host.Entry()); why != "" {
			http.Error(w, why, http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// visitor is who a request is from.
type visitor struct {
	user    kafka.Principal // empty: it has to log in
	session bool            // it has logged in with a password
}

// identify goes by the session, then by the certificate. Nobody is anonymous here who could not be so on a listener.
func (c *Console) identify(r *http.Request, e admin.Entry) visitor {
	if user := c.sessions.user(tokenOf(r)); user != "" {
		return visitor{user: user, session: true}
	}
	if user := c.certified(r.TLS); user != "" {
		return visitor{user: user}
	}
	if e.Open && !e.Enforced {
		return visitor{user: kafka.Anonymous}
	}
	return visitor{}
}

func (c *Console) certified(state *tls.ConnectionState) kafka.Principal {
	if state == nil || len(state.VerifiedChains) == 0 {
		return ""
	}
	return c.o.Host.Certified(state.PeerCertificates[0])
}
