// Package schemaweb is the HTTP client and the settings for an external schema registry, with credentials and TLS.
// The CLI, record decoding and mirror links use it. It follows no redirects, and never prints a secret.
package schemaweb

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/security/client"
)

const (
	answerBytesMax = 32 << 20
	answerTimeMax  = 15 * time.Second
	connectTimeMax = 5 * time.Second
	idleMax        = 8
	mediaType      = "application/vnd.schemaregistry.v1+json"
)

// Resolve splits s.URL into its URLs without credentials. Credentials in a URL move to the returned settings,
// unless those already have some.
func (s Settings) Resolve() (_ Settings, urls []string, _ error) {
	all, err := addresses(s.URL)
	if err != nil {
		return s, nil, fmt.Errorf("schema registry: %w", err)
	}
	for _, u := range all {
		if u.User != nil && s.User == "" && s.Token == "" {
			s.User = u.User.Username()
			s.Password, _ = u.User.Password()
		}
		u.User = nil
		urls = append(urls, u.String())
	}
	return s, urls, nil
}

// Transport returns an HTTP transport with the registry's TLS settings. It reads the certificate files that they
// name.
func (s Settings) Transport(fs vfs.FS) (*http.Transport, error) {
	encrypted, err := s.tls.With("security.protocol", client.SSL)
	if err != nil {
		return nil, err
	}
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSHandshakeTimeout: connectTimeMax, IdleConnTimeout: time.Minute,
		MaxResponseHeaderBytes: 64 << 10, MaxIdleConnsPerHost: idleMax, DialContext: env.NewReal().Dialer(connectTimeMax).DialContext}
	if t.TLSClientConfig, err = encrypted.TLS(fs); err != nil {
		return nil, fmt.Errorf("TLS for the schema registry: %w", err)
	}
	return t, nil
}

// Client sends requests to one schema registry, which may have several URLs. It is safe for concurrent use.
type Client struct {
	login     Settings
	urls      []string
	lastGood  atomic.Int64 // lastGood is the index of the URL that responded most recently.
	transport *http.Transport
}

// New returns a Client without connecting. If e.Net is nil, the client uses the real network and the proxy from the
// environment.
func New(s Settings, e env.Env) (c *Client, err error) {
	c = &Client{}
	if c.login, c.urls, err = s.Resolve(); err != nil {
		return nil, err
	}
	if c.transport, err = s.Transport(e.FS); err != nil {
		return nil, err
	}
	if e.Net != nil {
		c.transport.Proxy = nil
		c.transport.DialContext = e.Dialer(connectTimeMax).DialContext
	}
	return c, nil
}

// String returns the registry's URLs without credentials.
func (c *Client) String() string { return strings.Join(c.urls, ",") }

// Close closes the client's idle connections.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// Ask sends a call to the registry; it can be used as a schemacopy.Registry. It tries each URL in turn until one
// responds, so the call must be safe to repeat.
func (c *Client) Ask(ctx context.Context, call schema.Call) (a schema.Answer, err error) {
	first := int(c.lastGood.Load())
	for i := range c.urls {
		at := (first + i) % len(c.urls)
		if a, err = c.askAt(ctx, c.urls[at], call); err == nil {
			c.lastGood.Store(int64(at))
			return a, nil
		}
	}
	return a, fmt.Errorf("the schema registry at %s does not answer: %w", c, err)
}

func (c *Client) askAt(ctx context.Context, address string, call schema.Call) (schema.Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeMax)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, call.Method, strings.TrimSuffix(address, "/")+call.Target, bytes.NewReader(call.Body))
	if err != nil {
		return schema.Answer{}, err
	}
	q.Header = http.Header{"Accept": {mediaType + ", application/json"}, "Content-Type": {mediaType}, "User-Agent": {"holdfast"}}
	if call.AcceptsGUID {
		q.Header.Set("Confluent-Accept-Unknown-Properties", "true")
	}
	switch login := c.login; {
	case login.Token != "":
		q.Header.Set("Authorization", "Bearer "+login.Token)
	case login.User != "" || login.Password != "":
		q.SetBasicAuth(login.User, login.Password)
	}
	got, err := c.transport.RoundTrip(q)
	if err != nil {
		return schema.Answer{}, err
	}
	defer got.Body.Close()
	if got.StatusCode == http.StatusUnauthorized { // Drop the body of a 401 response, because it may echo the credentials.
		return schema.Answer{Status: got.StatusCode}, nil
	}
	body, err := io.ReadAll(io.LimitReader(got.Body, answerBytesMax+1))
	if len(body) > answerBytesMax {
		return schema.Answer{}, fmt.Errorf("its answer has more than %d MiB", answerBytesMax>>20)
	}
	return schema.Answer{Status: got.StatusCode, Body: body}, err
}
