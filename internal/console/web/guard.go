package web

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// policy lets a page load nothing but its own files, and run no script or style that stands in its text.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// Guard keeps other sites from using a visitor's browser: it refuses their requests, and host names other than
// hosts, localhost and IP addresses. With a name of its own that leads here, a site would count as the same origin.
func Guard(hosts []string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		switch {
		case !isKnown(hosts, r.Host):
			http.Error(w, "This page is not served under that host name. Use the IP address; for the console, "+
				"the broker's setting admin.console.hosts adds names.", http.StatusMisdirectedRequest)
		case !isOwn(r):
			http.Error(w, "Requests from other origins are refused.", http.StatusForbidden)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// isKnown reports whether a Host header names this server. The port does not matter: a tunnel changes it.
func isKnown(hosts []string, header string) bool {
	name := strings.TrimSuffix((&url.URL{Host: header}).Hostname(), ".")
	if _, err := netip.ParseAddr(name); err == nil || strings.EqualFold(name, "localhost") {
		return true
	}
	return name != "" && slices.ContainsFunc(hosts, func(h string) bool { return strings.EqualFold(strings.TrimSuffix(h, "."), name) })
}

// isOwn reports whether a request comes from a page of this server, or is a link that the user follows. Browsers send
// Sec-Fetch-Site only over TLS and to loopback; elsewhere they name the Origin of whatever is not a plain GET.
func isOwn(r *http.Request) bool {
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	site, origin := r.Header.Get("Sec-Fetch-Site"), r.Header.Get("Origin")
	switch {
	case site == "same-origin":
		return true
	case site != "":
		return reads && r.Header.Get("Sec-Fetch-Dest") == "document"
	case origin == "":
		return reads
	case r.TLS != nil:
		return origin == "https://"+r.Host
	}
	return origin == "http://"+r.Host
}
