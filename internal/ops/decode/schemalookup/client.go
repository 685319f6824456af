package schemalookup

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"holdfast/internal/platform/vfs"
)

const (
	responseBytesMax = 4 << 20 // responseBytesMax leaves room for a schema of schemaBytesMax after JSON escaping.
	requestTimeout   = 10 * time.Second
)

// Client fetches schemas from one registry. It is safe for concurrent use.
type Client struct {
	address   string
	api       *sr.Client
	transport *http.Transport
	callFunc  CallFunc // callFunc, if set, is used instead of api and transport.
}

// New returns an HTTP client for the registry. It reads the files that the settings name, but does not connect yet.
func New(s Settings, fs vfs.FS) (*Client, error) {
	s, urls, err := s.Resolve()
	if err != nil {
		return nil, err
	}
	t, err := s.Transport(fs)
	if err != nil {
		return nil, err
	}
	web := &http.Client{Transport: limitedTransport{t}, Timeout: requestTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	opts := []sr.ClientOpt{sr.URLs(urls...), sr.HTTPClient(web), sr.UserAgent("holdfast"), sr.BearerToken(s.Token), sr.PreReq(acceptGUIDs)}
	if s.User != "" || s.Password != "" {
		opts = append(opts, sr.BasicAuth(s.User, s.Password))
	}
	api, err := sr.NewClient(opts...)
	if err != nil {
		return nil, fmt.Errorf("schema registry: %w", err)
	}
	return &Client{address: strings.Join(urls, ","), api: api, transport: t}, nil
}

// acceptGUIDs asks the registry for the GUIDs of a subject's versions, which it hides from older clients.
func acceptGUIDs(q *http.Request) error {
	if strings.Contains(q.URL.Path, "/subjects/") {
		q.Header.Set("Confluent-Accept-Unknown-Properties", "true")
	}
	return nil
}

// String returns the registry's address, without credentials.
func (c *Client) String() string { return c.address }

// Close closes the client's idle connections.
func (c *Client) Close() {
	if c.transport != nil {
		c.transport.CloseIdleConnections()
	}
}

// limitedTransport limits response bodies to responseBytesMax, measured after decompression.
type limitedTransport struct{ http.RoundTripper }

func (b limitedTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	answer, err := b.RoundTripper.RoundTrip(q)
	if err == nil {
		answer.Body = http.MaxBytesReader(nil, answer.Body, responseBytesMax)
	}
	return answer, err
}

// FailureKind says why a registry gave no usable response.
type FailureKind uint8

const (
	NoResponse FailureKind = iota + 1 // NoResponse means that the connection or TLS handshake failed, or the request timed out.
	Refused                           // Refused means HTTP status 401 or 403.
	Failed                            // Failed means another error status, or a response that is not from a registry.
	Untrusted                         // Untrusted means that the registry's certificate failed verification.
)

// UnavailableError means that the registry gave no usable response, so the schema may exist and a retry may find
// it.
type UnavailableError struct {
	Registry string
	Kind     FailureKind
	Err      error
}

func (e *UnavailableError) Error() string {
	what := map[FailureKind]string{NoResponse: "does not answer", Refused: "refuses the login", Failed: "fails",
		Untrusted: "is not trusted"}
	return fmt.Sprintf("the schema registry at %s %s: %v", e.Registry, what[e.Kind], e.Err)
}

func (e *UnavailableError) Unwrap() error { return e.Err }

// ErrNotFound means that the registry itself confirmed that it has no such schema.
var ErrNotFound = errors.New("not in the registry")

// firstNotFound to lastNotFound are the registry's error codes for a missing subject, version and schema.
const firstNotFound, lastNotFound = 40401, 40403

// classifyError converts the error of an HTTP request into ErrNotFound or an *UnavailableError. It discards the
// response body, in which a proxy might echo the credentials.
func (c *Client) classifyError(err error) error {
	if answer, ok := errors.AsType[*sr.ResponseError](err); ok {
		return c.classifyStatus(answer.StatusCode, answer.ErrorCode)
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return c.unavailable(Failed, fmt.Errorf("its answer has more than %d bytes", responseBytesMax))
	}
	if certificate, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return c.unavailable(Untrusted, certificate)
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		return c.unavailable(NoResponse, request.Err)
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return c.unavailable(NoResponse, err)
	}
	return c.unavailable(Failed, err)
}

func (c *Client) classifyStatus(status, code int) error {
	said := fmt.Errorf("HTTP %d %s", status, http.StatusText(status))
	switch {
	case status == http.StatusNotFound && code >= firstNotFound && code <= lastNotFound:
		return ErrNotFound
	case status == http.StatusNotFound:
		return c.unavailable(Failed, fmt.Errorf("%w without a registry's error code: the URL is wrong, or the route is missing", said))
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return c.unavailable(Refused, said)
	case status < http.StatusBadRequest:
		return c.unavailable(Failed, fmt.Errorf("%w, and redirects are not followed", said))
	}
	return c.unavailable(Failed, said)
}

func (c *Client) unavailable(t FailureKind, err error) error {
	return &UnavailableError{Registry: c.address, Kind: t, Err: err}
}
