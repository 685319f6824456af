package schemaapi

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"holdfast/internal/protocol/schema"
)

const (
	connectionsMax = 4096
	headerBytesMax = 32 << 10 // Large enough for a long bearer token.
	headerTimeout  = 5 * time.Second
	bodyTimeout    = 30 * time.Second
	idleTimeout    = 2 * time.Minute
	contentType    = "application/vnd.schemaregistry.v1+json"
)

// ListenerName is the name of the schema registry's listener in the audit log.
const ListenerName = "schemas"

// HTTPCaller holds the address and the credentials that an HTTP request presents.
type HTTPCaller struct {
	From           string // The client's HOST:PORT.
	IsEncrypted    bool
	Certificate    *x509.Certificate
	User, Password string
	Token          string
}

// LogIn authenticates an HTTP client. Any error that it returns carries an error code of package schema.
type LogIn func(context.Context, HTTPCaller) (schema.Caller, error)

type httpHandler struct {
	s     *Service
	logIn LogIn
	// bodyBytes limits the memory of large request and response bodies that are being transferred, which slow
	// clients can hold for long.
	bodyBytes   *semaphore.Weighted
	connections atomic.Int64
}

// NewServer creates the HTTP server for the schema registry. Running requests are cancelled when ctx ends.
func NewServer(ctx context.Context, s *Service, logIn LogIn, log *slog.Logger) *http.Server {
	d := &httpHandler{s: s, logIn: logIn, bodyBytes: semaphore.NewWeighted(heldBytesMax)}
	return &http.Server{Handler: d, ConnState: d.count, BaseContext: func(net.Listener) context.Context { return ctx },
		ReadHeaderTimeout: headerTimeout, ReadTimeout: bodyTimeout, WriteTimeout: 2 * bodyTimeout, IdleTimeout: idleTimeout,
		MaxHeaderBytes: headerBytesMax, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug)}
}

func (d *httpHandler) count(c net.Conn, state http.ConnState) {
	switch {
	case state == http.StateClosed:
		d.connections.Add(-1)
	case state == http.StateNew && d.connections.Add(1) > connectionsMax:
		_ = c.Close() // The HTTP server notices the close and cleans up.
	}
}

// ServeHTTP implements http.Handler.
func (d *httpHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a := d.answer(r)
	switch size := int64(len(a.Body)); {
	case size <= requestBytes: // Small bodies are bounded by the connection limit.
	case d.bodyBytes.TryAcquire(size):
		defer d.bodyBytes.Release(size)
	default:
		a = refusal(errBusy)
	}
	h := w.Header()
	h.Set("Content-Type", contentType)
	if r.Header.Get("Accept") == "application/json" {
		h.Set("Content-Type", "application/json")
	}
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Length", strconv.Itoa(len(a.Body)))
	if a.Code == schema.NoLogin {
		h.Set("WWW-Authenticate", `Basic realm="holdfast", charset="UTF-8"`)
	}
	if a.RetryAfter > 0 {
		h.Set("Retry-After", strconv.Itoa(wholeSeconds(a.RetryAfter)))
	}
	w.WriteHeader(a.Status)
	_, _ = w.Write(a.Body) // A write error only means that the client has disconnected.
}

func (d *httpHandler) answer(r *http.Request) schema.Answer {
	// A client that names its version is new enough to accept the GUID. Confluent's Python client sends the other
	// header only in requests with a body.
	call := schema.Call{Method: r.Method, Target: r.URL.RequestURI(),
		AcceptsGUID: r.Header.Get("Confluent-Accept-Unknown-Properties") != "" || r.Header.Get("Confluent-Client-Version") != ""}
	if r.Method == http.MethodHead {
		call.Method = http.MethodGet
	}
	if call.Method != http.MethodGet && len(r.Header.Values("Origin")) > 0 {
		return refusal(schema.Errorf(schema.Forbidden, "a web page may not change the registry: send the request without an Origin header"))
	}
	var err error
	if call.By, err = d.logIn(r.Context(), callerOf(r)); err != nil {
		return refusal(err)
	}
	if r.ContentLength != 0 {
		if call.Body, err = d.read(r); err != nil {
			return refusal(err)
		}
	}
	return d.s.Answer(r.Context(), call)
}

// read reads the request body. It reserves memory as the bytes arrive, because a client could announce a large
// Content-Length without sending anything.
func (d *httpHandler) read(r *http.Request) ([]byte, error) {
	var body bytes.Buffer
	var held int64
	defer func() { d.bodyBytes.Release(held) }()
	for max(r.ContentLength, int64(body.Len())) <= schema.BodyBytesMax {
		switch _, err := io.CopyN(&body, r.Body, requestBytes); {
		case errors.Is(err, io.EOF):
			return body.Bytes(), nil
		case err != nil:
			return nil, schema.Errorf(schema.BadRequest, "the body has not arrived: %v", err)
		case !d.bodyBytes.TryAcquire(requestBytes):
			return nil, errBusy
		}
		held += requestBytes
	}
	return nil, schema.Errorf(schema.BodyTooLarge, "a request has at most %d bytes, and a schema %d", schema.BodyBytesMax, schema.BytesMax)
}

func callerOf(r *http.Request) HTTPCaller {
	v := HTTPCaller{From: r.RemoteAddr, IsEncrypted: r.TLS != nil}
	if v.IsEncrypted && len(r.TLS.PeerCertificates) > 0 {
		v.Certificate = r.TLS.PeerCertificates[0]
	}
	v.User, v.Password, _ = r.BasicAuth()
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		v.Token = strings.TrimSpace(token)
	}
	return v
}
