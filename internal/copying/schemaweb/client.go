// Package schemaweb reaches a schema registry at a URL, with its login and TLS. It follows no redirect, and shows no secret.
package schemaweb

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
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

// Resolve returns the addresses without a login, and settings that have it instead.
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

// Transport reads the files that the settings name.
func (s Settings) Transport(fs vfs.FS) (*http.Transport, error) {
	encrypted, err := s.tls.With("security.protocol", client.SSL)
	if err != nil {
		return nil, err
	}
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSHandshakeTimeout: connectTimeMax, IdleConnTimeout: time.Minute,
		MaxResponseHeaderBytes: 64 << 10, MaxIdleConnsPerHost: idleMax}
	if t.TLSClientConfig, err = encrypted.TLS(fs); err != nil {
		return nil, fmt.Errorf("TLS for the schema registry: %w", err)
	}
	return t, nil
}

// Client asks one registry. It is safe for concurrent use.
type Client struct {
	login     Settings
	urls      []string
	answering atomic.Int64 // the index of the address that has answered last
	transport *http.Transport
}

// New does not connect. Without a network in e it uses that of the process, and its proxy.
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
		c.transport.DialContext = func(_ context.Context, _, to string) (net.Conn, error) { return e.Net.Dial(to, connectTimeMax) }
	}
	return c, nil
}

// String is the registry's address, without a login.
func (c *Client) String() string { return strings.Join(c.urls, ",") }

// Close ends the idle connections.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// Ask is a schemacopy.Registry. It tries each address, so the call must be one that can be repeated.
func (c *Client) Ask(ctx context.Context, call schema.Call) (a schema.Answer, err error) {
	first := int(c.answering.Load())
	for i := range c.urls {
		at := (first + i) % len(c.urls)
		if a, err = c.askAt(ctx, c.urls[at], call); err == nil {
			c.answering.Store(int64(at))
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
	if call.TakesGUID {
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
	if got.StatusCode == http.StatusUnauthorized { // its words may repeat the login
		return schema.Answer{Status: got.StatusCode}, nil
	}
	body, err := io.ReadAll(io.LimitReader(got.Body, answerBytesMax+1))
	if len(body) > answerBytesMax {
		return schema.Answer{}, fmt.Errorf("its answer has more than %d MiB", answerBytesMax>>20)
	}
	return schema.Answer{Status: got.StatusCode, Body: body}, err
}
