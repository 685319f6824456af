package admin

import (
	"context"
	"crypto/x509"
	"net/http"
	"slices"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
)

// Visitor is who sent a request, as far as the request says it.
type Visitor struct {
	From      string // HOST:PORT
	Encrypted bool
	// Certificate is the one that the visitor has shown, nil if there is none.
	Certificate *x509.Certificate
	// Operator: it has proved that it can read the broker's secret. Unproven says why it could
	// not; empty: it did not try.
	Operator bool
	Unproven string
	// User and Password are those of HTTP Basic, empty if the request has none.
	User, Password string
}

// Gate says whether a visitor may read, ErrNone if so, and why not otherwise. It may wait for
// its turn to check a password, for as long as ctx lasts.
type Gate func(ctx context.Context, v Visitor) (code kafka.ErrorCode, why string)

// open are the routes that need no login: orchestrators ask them, and they say little.
var open = []string{"/livez", "/readyz"}

// statusOf is the HTTP status for a refusal.
func statusOf(code kafka.ErrorCode) int {
	switch code {
	case kafka.ErrSaslAuthenticationFailed:
		return http.StatusUnauthorized
	case kafka.ErrThrottlingQuotaExceeded:
		return http.StatusTooManyRequests
	}
	return http.StatusForbidden
}

// guarded lets through to next whom the gate admits.
func guarded(gate Gate, operator beginLogin, next http.Handler) http.Handler {
	if gate == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if slices.Contains(open, r.URL.Path) {
			next.ServeHTTP(w, r)
			return
		}
		v := Visitor{From: r.RemoteAddr, Encrypted: r.TLS != nil}
		if v.Encrypted && len(r.TLS.PeerCertificates) > 0 {
			v.Certificate = r.TLS.PeerCertificates[0]
		}
		v.User, v.Password, _ = r.BasicAuth()
		if answer, waits := v.prove(r, operator); answer != "" {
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
