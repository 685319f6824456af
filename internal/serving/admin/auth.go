package admin

import (
	"context"
	"crypto/x509"
	"net/http"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
)

// HTTPCaller holds the address and the credentials that an HTTP request presents.
type HTTPCaller struct {
	From      string // The client's HOST:PORT.
	Encrypted bool
	// Certificate is the client's TLS certificate, or nil if the client presented none.
	Certificate *x509.Certificate
	// Operator is true if the client has authenticated with the broker secret. OperatorError is the reason why such
	// an attempt failed, and is empty if there was no failed attempt.
	Operator      bool
	OperatorError string
	// User and Password are the HTTP Basic credentials. Both are empty if the request has none.
	User, Password string
}

// Authorizer decides whether an HTTP client may read the admin routes. It returns ErrNone if so, and otherwise an
// error code and a reason. It may block until ctx ends, because the number of concurrent password checks is
// limited.
type Authorizer func(ctx context.Context, v HTTPCaller) (code kafka.ErrorCode, why string)

// publicRoutes need no authentication, because orchestrators probe them and they reveal little.
var publicRoutes = []string{"/livez", "/readyz"}

// statusOf returns the HTTP status for an authentication or authorization error code.
func statusOf(code kafka.ErrorCode) int {
	switch code {
	case kafka.ErrSaslAuthenticationFailed:
		return http.StatusUnauthorized
	case kafka.ErrThrottlingQuotaExceeded:
		return http.StatusTooManyRequests
	}
	return http.StatusForbidden
}

// withAuth wraps `next` so that it receives only requests that the authorizer allows, and requests for
// publicRoutes.
func withAuth(gate Authorizer, operator beginLogin, next http.Handler) http.Handler {
	if gate == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if slices.Contains(publicRoutes, r.URL.Path) {
			next.ServeHTTP(w, r)
			return
		}
		v := HTTPCaller{From: r.RemoteAddr, Encrypted: r.TLS != nil}
		if v.Encrypted && len(r.TLS.PeerCertificates) > 0 {
			v.Certificate = r.TLS.PeerCertificates[0]
		}
		v.User, v.Password, _ = r.BasicAuth()
		if answer, waits := v.stepOperatorAuth(r, operator); answer != "" {
			if waits {
				w.Header().Set("WWW-Authenticate", auth.OperatorMechanism+" "+answer)
				http.Error(w, "prove that you know the broker's secret", http.StatusUnauthorized)
				return
			}
			w.Header().Set("Authentication-Info", answer)
		}
		code, why := gate(r.Context(), v)
		if code == kafka.ErrNone {
			next.ServeHTTP(w, r)
			return
		}
		status := statusOf(code)
		switch status {
		case http.StatusUnauthorized:
			w.Header().Set("WWW-Authenticate", `Basic realm="holdfast", charset="UTF-8"`)
		case http.StatusTooManyRequests:
			w.Header().Set("Retry-After", "5")
		}
		http.Error(w, why, status)
	})
}
