package ops

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"holdfast/internal/ops/display"
	"holdfast/internal/platform/vnet"
)

// addressHint follows the errors that suggest that no HTTP server is at an address.
const addressHint = "is that the broker's admin listener (--admin-listen)?"

// AdminListener is the source for a broker's reports over HTTP.
type AdminListener struct {
	URL   string
	Login AdminLogin
}

// FetchReport implements report.Source. Its errors begin with the listener's address.
func (l AdminListener) FetchReport(ctx context.Context, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, DoorAnswerMax)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, l.URL+path, nil)
	if err != nil {
		return nil, fmt.Errorf("%s: expected HOST:PORT", display.Clean(l.URL))
	}
	resp, err := l.Login.Do(req)
	if err != nil {
		return nil, listenerError(req.URL.Host, err)
	}
	defer resp.Body.Close()
	status := display.Clean(resp.Status)
	switch {
	case resp.StatusCode == http.StatusNotFound:
		return nil, fmt.Errorf("%s answers %s: %w", req.URL.Host, status, ErrNoSuchReport)
	case resp.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("%s answers %s%s", req.URL.Host, status, hintForStatus(resp.StatusCode))
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, doorAnswerBytesMax))
	if err != nil {
		return nil, listenerError(req.URL.Host, err)
	}
	return body, nil
}

// listenerError explains why an HTTP request to an address failed.
func listenerError(address string, err error) error {
	if withURL, is := errors.AsType[*url.Error](err); is {
		err = withURL.Err // The URL may name hundreds of topics.
	}
	switch _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); {
	case untrusted:
		return fmt.Errorf("%s has a certificate that is not trusted: %s", address, display.Clean(err.Error()))
	case vnet.IsRefused(err):
		return fmt.Errorf("%s: connection refused; %s", address, addressHint)
	case errors.Is(err, io.EOF), vnet.IsReset(err):
		return fmt.Errorf("%s does not speak HTTP; %s", address, addressHint)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%s does not answer", address)
	}
	return fmt.Errorf("%s: %s", address, display.Clean(err.Error()))
}

// hintForStatus returns advice to append to the error for an admin listener's HTTP status, or "" if there is none.
func hintForStatus(status int) string {
	switch status {
	case http.StatusBadRequest:
		return "; a listener with TLS answers so to plain HTTP: name it as https://HOST:PORT"
	case http.StatusUnauthorized:
		return "; log in with a user of the cluster, over TLS (admin.listen=https://HOST:PORT) unless it is on this machine"
	case http.StatusForbidden:
		return "; only users who may describe the cluster can read it"
	}
	return ""
}
