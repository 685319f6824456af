package stores

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"time"
)

// DelayedSettings starts a proxy that adds `delay` to each call, and returns the broker settings that select the
// store through that proxy.
func (s *Server) DelayedSettings(delay time.Duration) []string {
	transport := &http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Addr})
	proxy.Transport = transport
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(delay)
		proxy.ServeHTTP(w, r)
	}))
	s.tb.Cleanup(func() {
		front.Close()
		transport.CloseIdleConnections()
	})
	return s.settingsAt(front.URL)
}
