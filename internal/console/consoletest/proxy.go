package consoletest

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
)

// Root is the path prefix under which Proxy serves a console. WithRoot is the broker setting that this requires.
const (
	Root     = "/tools/holdfast"
	WithRoot = "admin.console.path=" + Root + "/"
)

// Proxy starts a reverse proxy that serves the first broker's console under Root, and returns the proxy's base URL.
// If `strips` is true, the proxy removes the prefix before forwarding. A request outside Root fails the test.
func (c *Cluster) Proxy(strips bool) string {
	target, err := url.Parse(c.URL(0))
	c.Must(err)
	var pass http.Handler = &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.SetXForwarded()
			r.Out.Host = r.In.Host
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, err.Error(), http.StatusBadGateway)
		},
	}
	if strips {
		pass = http.StripPrefix(Root, pass)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasPrefix(r.URL.Path, Root+"/"):
			pass.ServeHTTP(w, r)
		case r.URL.Path == "/favicon.ico": // Browsers request this icon when they show a plain-text response.
			w.WriteHeader(http.StatusNoContent)
		default:
			c.T.Errorf("%s %s is outside of %s", r.Method, r.URL, Root)
			http.NotFound(w, r)
		}
	}))
	c.T.Cleanup(func() {
		server.CloseClientConnections() // An open event stream would block Close.
		server.Close()
	})
	return server.URL
}
