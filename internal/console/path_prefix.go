package console

import (
	"net/http"
	"strings"
)

// pathPrefix is the URL path under which browsers see the console, such as /holdfast, or empty for no prefix. It
// comes from admin.console.path, never from a request. Pages and handlers use URLs without the prefix, and the
// methods of this type strip and add it.
type pathPrefix string

// urlAttributes lists the HTML attributes whose values are console URLs.
var urlAttributes = []string{"href", "src", "action", "formaction", "data-stream", "data-resume", "data-copy-link", "data-copy-from"}

// PublicPath returns the path under which browsers reach a console URL. Only URLs outside of HTML and redirects need it.
func (r *Request) PublicPath(url string) string { return string(r.console.prefix) + url }

// htmlRewriter returns a replacer that adds the prefix to the URLs in rendered HTML. Templates escape all quotes in
// data, so only attributes written in the templates can match.
func (p pathPrefix) htmlRewriter() *strings.Replacer {
	var pairs []string
	for _, name := range urlAttributes {
		if p != "" {
			pairs = append(pairs, " "+name+`="/`, " "+name+`="`+string(p)+"/")
		}
	}
	return strings.NewReplacer(pairs...)
}

// serve wraps a handler so that the prefix is stripped from request paths and added to redirects. Requests without
// the prefix are also served, because some proxies strip it themselves.
func (p pathPrefix) serve(next http.Handler) http.Handler {
	if p == "" {
		return next
	}
	stripped := http.StripPrefix(string(p), next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w = prefixWriter{w, p}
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

// prefixWriter adds the path prefix to every redirect, including the redirects that http.ServeMux sends to clean up
// a path.
type prefixWriter struct {
	http.ResponseWriter
	prefix pathPrefix
}

// WriteHeader implements http.ResponseWriter.
func (w prefixWriter) WriteHeader(status int) {
	if to := w.Header().Get("Location"); to != "" {
		w.Header().Set("Location", string(w.prefix)+safeRedirectPath(to))
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap returns the underlying writer, for http.ResponseController.
func (w prefixWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// redirectToOtherSite responds with a redirect to an absolute URL, which a prefixWriter would replace with a path
// of the console. The URL must not come from the request.
func redirectToOtherSite(w http.ResponseWriter, url string) {
	if prefixed, ok := w.(prefixWriter); ok {
		w = prefixed.ResponseWriter
	}
	w.Header().Set("Location", url)
	w.WriteHeader(http.StatusSeeOther)
}

// cookie returns an HttpOnly cookie that is scoped to the path prefix, so that the browser does not send it to
// other applications on the same host.
func (p pathPrefix) cookie(r *http.Request, name, value string) *http.Cookie {
	// SameSite=Lax lets a link from another site, such as a chat, open a console page. web.Guard blocks other
	// cross-site requests.
	return &http.Cookie{Name: name, Value: value, Path: string(p) + "/", HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: seemsEncrypted(r)}
}

// seemsEncrypted reports whether the browser uses HTTPS, to the broker or to a proxy. The result depends on request
// headers, so it may make a cookie or a URL stricter, but must not grant access.
func seemsEncrypted(r *http.Request) bool {
	// In a chain of proxies, the first value describes the browser's connection.
	forwarded, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Proto"), ",")
	return r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https://") || forwarded == "https"
}
