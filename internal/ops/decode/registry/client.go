package registry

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
	answerBytesMax = 4 << 20 // a schema of schemaBytesMax, escaped
	answerTimeMax  = 10 * time.Second
)

// Client asks one registry. It is safe for concurrent use.
type Client struct {
	shown     string
	api       *sr.Client
	transport *http.Transport
	ask       Ask // in the place of api and transport
}

// New reads the files that the settings name. It does not connect.
func New(s Settings, fs vfs.FS) (*Client, error) {
	s, urls, err := s.Resolve()
	if err != nil {
		return nil, err
	}
	t, err := s.Transport(fs)
	if err != nil {
		return nil, err
	}
	web := &http.Client{Transport: bounded{t}, Timeout: answerTimeMax,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	opts := []sr.ClientOpt{sr.URLs(urls...), sr.HTTPClient(web), sr.UserAgent("holdfast"), sr.BearerToken(s.Token)}
	if s.User != "" || s.Password != "" {
		opts = append(opts, sr.BasicAuth(s.User, s.Password))
	}
	api, err := sr.NewClient(opts...)
	if err != nil {
		return nil, fmt.Errorf("schema registry: %w", err)
	}
	return &Client{shown: strings.Join(urls, ","), api: api, transport: t}, nil
}

// String is the registry's address, without a login.
func (c *Client) String() string { return c.shown }

// Close ends the idle connections.
func (c *Client) Close() {
	if c.transport != nil {
		c.transport.CloseIdleConnections()
	}
}

// bounded cuts answers off, also those that were compressed.
type bounded struct{ http.RoundTripper }

func (b bounded) RoundTrip(q *http.Request) (*http.Response, error) {
	answer, err := b.RoundTripper.RoundTrip(q)
	if err == nil {
		answer.Body = http.MaxBytesReader(nil, answer.Body, answerBytesMax)
	}
	return answer, err
}

// Trouble is why a registry gave no answer that can be believed.
type Trouble uint8

const (
	Silent    Trouble = iota + 1 // no connection, no TLS, or no answer in time
	Refused                      // 401 or 403
	Failed                       // another status, or an answer that is not a registry's
	Untrusted                    // its certificate does not pass
)

// UnavailableError says that nothing is known about the schema: asking again may find it.
type UnavailableError struct {
	Registry string
	Trouble  Trouble
	Err      error
}

func (e *UnavailableError) Error() string {
	what := map[Trouble]string{Silent: "does not answer", Refused: "refuses the login", Failed: "fails", Untrusted: "is not trusted"}
	return fmt.Sprintf("the schema registry at %s %s: %v", e.Registry, what[e.Trouble], e.Err)
}

func (e *UnavailableError) Unwrap() error { return e.Err }

// ErrNotFound is the registry's own word that it has no such schema.
var ErrNotFound = errors.New("not in the registry")

// The error codes for a subject, a version and a schema that do not exist.
const firstNotFound, lastNotFound = 40401, 40403

// judge makes ErrNotFound or an UnavailableError of the error of a request. It drops the body of an answer, in which a
// proxy may repeat the login.
func (c *Client) judge(err error) error {
	if answer, ok := errors.AsType[*sr.ResponseError](err); ok {
		return c.judgeStatus(answer.StatusCode, answer.ErrorCode)
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return c.unavailable(Failed, fmt.Errorf("its answer has more than %d bytes", answerBytesMax))
	}
	if certificate, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return c.unavailable(Untrusted, certificate)
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		return c.unavailable(Silent, request.Err)
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return c.unavailable(Silent, err)
	}
	return c.unavailable(Failed, err)
}

func (c *Client) judgeStatus(status, code int) error {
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

func (c *Client) unavailable(t Trouble, err error) error {
	return &UnavailableError{Registry: c.shown, Trouble: t, Err: err}
}
