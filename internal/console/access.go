package console

import (
	"crypto/tls"
	"net/http"
	"net/netip"
	"net/url"
	"slices"

	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/access"
	"holdfast/internal/serving/admin"
)

// hostsOf returns the host names that are configured for this broker: the console hosts, the admin listener's host
// and the advertised hosts.
func hostsOf(c *config.Broker) []string {
	hosts := append(slices.Clone(c.AdminConsoleHosts), (&url.URL{Host: c.AdminListen}).Hostname())
	for _, l := range c.Listeners {
		hosts = append(hosts, l.Advertised.Host)
	}
	return hosts
}

// addressOf returns the remote address of a request. If the address cannot be parsed, it returns the zero address,
// which no broker accepts.
func addressOf(r *http.Request) netip.AddrPort {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(from.Addr().Unmap(), from.Port())
}

// denialBySetting returns the reason why the admin.console value `setting` denies access to the console, or "" if
// access is allowed. `local` is true for a request from the broker's own machine.
func denialBySetting(local bool, setting string, e admin.Entry) string {
	switch {
	case setting == "all", setting == "auto" && (local || e.Enforced), setting == "loopback" && local:
		return ""
	case setting == "auto" && e.Starting != "":
		return "The broker is starting or stopping."
	case setting == "auto" && e.Open:
		return "ACLs are not enforced, so the console opens only by a link: `holdfast console` prints one. " +
			"admin.console=all opens it to everybody who can reach this port."
	case setting == "auto":
		return "The console answers only on the broker's own machine, because ACLs are not enforced. " +
			"admin.console=all opens it to everybody who can reach this port."
	case setting == "loopback":
		return "The console answers only on the broker's own machine, and not through a proxy " +
			"(admin.console=loopback, the default of `holdfast dev`). Start the broker with --set admin.console=auto, " +
			"and open the link that `holdfast console --url URL` then prints."
	}
	return "The console is switched off (admin.console=off)."
}

// denialReason returns the reason why the console refuses a request, or "" if the request is admitted.
func (c *Console) denialReason(r *http.Request, e admin.Entry) string {
	if c.usesLoginLink(r, e) {
		return ""
	}
	return denialBySetting(admin.SeemsLocal(r), c.o.Config.AdminConsole, e)
}

// checkAccess wraps a handler and responds with 403 Forbidden to requests that may not use the console at all.
func (c *Console) checkAccess(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if why := c.denialReason(r, c.o.Host.Entry()); why != "" {
			if r.Method == http.MethodPost && r.URL.Path != "/login" && r.URL.Path != "/logout" {
				why = "The change was not made. " + why // A session from a link may have ended since the form was shown.
			}
			http.Error(w, why, http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// visitor is the identity behind an HTTP request.
type visitor struct {
	user    kafka.Principal   // user is empty if the visitor must log in first.
	groups  access.UserGroups // groups holds the groups from the token of the visitor's session.
	name    string            // name is the display name from that token.
	session bool              // session is true if the visitor logged in with a password, single sign-on or a login link.
}

// identify determines the visitor from the session cookie, or else from the TLS client certificate. It falls back
// to the anonymous principal only if some listener also admits anonymous clients and no login link is required.
func (c *Console) identify(r *http.Request, e admin.Entry) visitor {
	if v, _ := c.sessions.visitor(r.Context(), tokenOf(r)); v.session {
		return v
	}
	if user := c.certificateUser(r.TLS); user != "" {
		return visitor{user: user}
	}
	if admitsAnonymous(e) && !c.needsLink(e) {
		return visitor{user: kafka.Anonymous}
	}
	return visitor{}
}

func (c *Console) certificateUser(state *tls.ConnectionState) kafka.Principal {
	if state == nil || len(state.VerifiedChains) == 0 {
		return ""
	}
	return c.o.Host.Certified(state.PeerCertificates[0])
}
