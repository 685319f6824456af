package consoletest

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
)

// Root is the path under which Proxy serves a console. Its broker needs the setting WithRoot.
const (
	Root     = "/tools/holdfast"
	WithRoot = "admin.console.path=" + Root + "/"
)

// Proxy serves the console of the first broker under Root, and returns its own URL without a path. A request for anything
// else fails the test.
func (c *Cluster) Proxy(strips bool) string {
	target, err := url.Parse(c.URL(0))
	c.must(err)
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
		case r.URL.Path == "/favicon.ico": // browsers ask for it beside a plain text
			w.WriteHeader(http.StatusNoContent)
		default:
			c.t.Errorf("%s %s is outside of %s", r.Method, r.URL, Root)
			http.NotFound(w, r)
		}
	}))
	c.t.Cleanup(func() {
		server.CloseClientConnections() // a stream would keep it open
		server.Close()
	})
	return server.URL
}
