package console

import (
	"net/http"
	"strings"
)

// root is the path under which browsers see the console, such as /holdfast; empty: it is at the top. It comes from the
// settings, never from a request. Pages and handlers know only addresses without it: it is taken off and put on here.
type root string

// addressAttributes are those whose values are addresses of the console.
var addressAttributes = []string{"href", "src", "action", "formaction", "data-stream", "data-resume", "data-copy-link"}

// inPages puts it before the addresses of drawn HTML. Templates escape every quote in a text, so only their own attributes match.
func (p root) inPages() *strings.Replacer {
	var pairs []string
	for _, name := range addressAttributes {
		if p != "" {
			pairs = append(pairs, " "+name+`="/`, " "+name+`="`+string(p)+"/")
		}
	}
	return strings.NewReplacer(pairs...)
}

// serve takes it off a request that has it, and puts it before redirects. Some proxies have taken it off already.
func (p root) serve(next http.Handler) http.Handler {
	if p == "" {
		return next
	}
	stripped := http.StripPrefix(string(p), next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w = rootedWriter{w, p}
		switch path := r.URL.EscapedPath(); {
		case path == string(p):
			w.Header().Set("Location", "/")
			w.WriteHeader(http.StatusSeeOther)
		case strings.HasPrefix(path, string(p)+"/"):
			stripped.ServeHTTP(w, r)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// rootedWriter sees all redirects, also those with which http.ServeMux tidies a path.
type rootedWriter struct {
	http.ResponseWriter
	root root
}

// WriteHeader implements http.ResponseWriter.
func (w rootedWriter) WriteHeader(status int) {
	if to := w.Header().Get("Location"); to != "" {
		w.Header().Set("Location", string(w.root)+ownPath(to))
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap is for http.ResponseController.
func (w rootedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// cookie is one that the browser does not send to the other tools on the host.
func (p root) cookie(r *http.Request, name, value string) *http.Cookie {
	// What a request says can only make the cookie stricter.
	encrypted := r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https://") || r.Header.Get("X-Forwarded-Proto") == "https"
	// Lax lets a link in a chat lead to its page. Other sites get no more than that past the guard.
	return &http.Cookie{Name: name, Value: value, Path: string(p) + "/", HttpOnly: true, SameSite: http.SameSiteLaxMode, Secure: encrypted}
}
