package jwks

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/login"
)

const (
	fetchTimeout = 10 * time.Second
	sizeMax      = 256 << 10
)

func (k *Keys) read(ctx context.Context) (login.KeySet, error) {
	if k.source.Scheme == "file" {
		text, err := vfs.ReadFile(k.o.FS, k.source.Path, sizeMax)
		if err != nil {
			return login.KeySet{}, err
		}
		return login.ParseKeys(text)
	}
	text, err := k.fetch(ctx)
	if err != nil {
		return login.KeySet{}, err
	}
	return login.ParseKeys(text)
}

// transport returns an HTTP transport without keep-alive, because fetches are rare (hourly by default). Dialling
// and the TLS handshake have their own timeouts, because they continue after the request is cancelled.
func (k *Keys) transport() (*http.Transport, error) {
	t := &http.Transport{DisableKeepAlives: true, MaxResponseHeaderBytes: 64 << 10, TLSHandshakeTimeout: fetchTimeout,
		DialContext: vnet.Dialer{Net: k.o.Net, Clock: k.o.Clock, Limit: fetchTimeout}.DialContext}
	// Use no proxy for plain HTTP. The server is on this machine, and a proxy could replace the keys.
	if k.source.Scheme != "https" {
		return t, nil
	}
	t.Proxy = k.o.Proxy
	if k.o.RootCAs != nil {
		roots, err := k.o.RootCAs()
		if err != nil {
			return nil, err
		}
		t.TLSClientConfig = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	}
	return t, nil
}

func (k *Keys) fetch(ctx context.Context) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, k.source.String(), nil)
	if err != nil {
		return nil, err
	}
	// The Kubernetes API server offers only application/jwk-set+json.
	q.Header.Set("Accept", "application/json, application/jwk-set+json, */*;q=0.1")
	transport, err := k.transport()
	if err != nil {
		return nil, err
	}
	client := http.Client{Transport: transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	p, err := client.Do(q)
	if _, unknown := errors.AsType[x509.UnknownAuthorityError](err); unknown {
		return nil, fmt.Errorf("%w; name its authority with the option ssl.truststore.location in "+
			"listener.name.NAME.oauthbearer.sasl.jaas.config", err)
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = p.Body.Close() }()
	switch {
	case p.StatusCode >= 300 && p.StatusCode < 400:
		return nil, fmt.Errorf("the server redirects to another address (%s), and redirects are not followed: name the final URL", p.Status)
	case p.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("the server answers %s", p.Status)
	}
	text, err := io.ReadAll(io.LimitReader(p.Body, sizeMax+1))
	if err == nil && len(text) > sizeMax {
		err = errors.New("the key set is larger than 256 KiB")
	}
	return text, err
}
