package httpstore

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/xml"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
)

const (
	dialLimit        = 3 * time.Second
	silenceLimit     = 30 * time.Second
	fileMax          = 1 << 20 // the size limit for the file of CA certificates
	errorResponseMax = 64 << 10
	documentMax      = 16 << 20 // the size limit for a response; a page of 5,000 of the longest names is under 10 MiB
)

// NewTransport returns the connection pool of a store. It trusts the CAs in `caFile`, or the system's CAs if the
// name is empty.
func (s Service) NewTransport(caFile string, e env.Env) (*http.Transport, error) {
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dialer(e), DisableCompression: true,
		MaxIdleConnsPerHost: objects.CallsMax, MaxResponseHeaderBytes: errorResponseMax, TLSHandshakeTimeout: 2 * dialLimit,
		ExpectContinueTimeout: time.Second, IdleConnTimeout: silenceLimit,
		TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}}
	if caFile == "" {
		return t, nil
	}
	pem, err := vfs.ReadFile(e.FS, caFile, fileMax)
	if err != nil {
		return nil, objects.Errorf(objects.NoSettings, "read %s: %v", s.CAFile, err)
	}
	t.TLSClientConfig.RootCAs = x509.NewCertPool()
	if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM(pem) {
		return nil, objects.Errorf(objects.NoSettings, "%s: %s has no certificate in the form of PEM", s.CAFile, caFile)
	}
	return t, nil
}

func dialer(e env.Env) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := e.Dialer(dialLimit).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return idleTimeoutConn{c, e.Clock, new(atomic.Int64)}, nil
	}
}

// idleTimeoutConn is a connection that fails when no bytes pass in either direction for too long. A slow upload has
// no overall time limit.
type idleTimeoutConn struct {
	net.Conn
	clock   clock.Clock
	sending *atomic.Int64 // the size of the current request, whose progress socket buffers may hide
}

func (w idleTimeoutConn) extend() error {
	return w.SetDeadline(w.clock.Now().Add(silenceLimit + objects.DrainTime(w.sending.Load())))
}

func (w idleTimeoutConn) Read(p []byte) (int, error) {
	if err := w.extend(); err != nil {
		return 0, err
	}
	return w.Conn.Read(p)
}

func (w idleTimeoutConn) Write(p []byte) (int, error) {
	if err := w.extend(); err != nil {
		return 0, err
	}
	n, err := w.Conn.Write(p)
	if err == nil {
		_ = w.extend() // restart the timeout for the response; a failed connection reports its error on the read
	}
	return n, err
}

// withSize returns a request that passes its body size to the connection that sends it, so that the connection can
// extend its idle timeout.
func withSize(q *http.Request) *http.Request {
	return q.WithContext(httptrace.WithClientTrace(q.Context(), &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		c := got.Conn
		// unwrap every TLS layer, because a proxy may add its own
		for secured, is := c.(*tls.Conn); is; secured, is = c.(*tls.Conn) {
			c = secured.NetConn()
		}
		if w, is := c.(idleTimeoutConn); is {
			w.sending.Store(q.ContentLength)
		}
	}}))
}

// progressBody wraps an HTTP body, and calls `moved` whenever bytes are read.
type progressBody struct {
	io.ReadCloser
	moved func()
}

func (m progressBody) Read(p []byte) (int, error) {
	n, err := m.ReadCloser.Read(p)
	if n > 0 {
		m.moved()
	}
	return n, err
}

// Client is the HTTP client given to a cloud SDK. It follows no redirects, and turns every response other than 2xx
// into an error, so that the SDK neither drops details of the response nor reacts to it with further requests.
type Client struct {
	Transport http.RoundTripper
	// ReadError returns the error that a response describes. The size of `body` is limited.
	ReadError func(status int, header http.Header, body io.Reader) error
}

// Do sends one request. It reads the whole response into memory, unless the request asks for a range of an object.
func (w Client) Do(q *http.Request) (*http.Response, error) {
	q.Header.Set("Accept-Encoding", "identity")
	moved := func() { objects.ReportProgress(q.Context()) }
	if q.ContentLength > 0 {
		q.Body = progressBody{q.Body, moved}
	}
	p, err := w.Transport.RoundTrip(withSize(q))
	if err != nil {
		return nil, connError{err}
	}
	if p.StatusCode/100 == 2 {
		p.Body = progressBody{p.Body, moved}
	}
	if p.StatusCode/100 == 2 && asksForRange(q) && !mayHideError(p) {
		return p, nil
	}
	defer p.Body.Close()
	if p.StatusCode/100 != 2 {
		return nil, w.ReadError(p.StatusCode, p.Header, io.LimitReader(p.Body, errorResponseMax))
	}
	document, err := io.ReadAll(io.LimitReader(p.Body, documentMax))
	switch {
	case err != nil:
		return nil, connError{err}
	case len(document) == documentMax:
		return nil, BadResponse("it is too long")
	case isErrorDocument(document): // The error's code is not trusted, so that such a response never proves an object missing.
		said := w.ReadError(p.StatusCode, p.Header, io.LimitReader(bytes.NewReader(document), errorResponseMax))
		return nil, Long(objects.Failed, fmt.Sprintf("%s (%v)", Failing.Text, said))
	}
	whole := *p
	whole.Body = io.NopCloser(bytes.NewReader(document))
	return &whole, nil
}

// mayHideError reports whether the response to a request for a range may have an error in place of the object. It
// peeks at the body, which stays readable from its start.
func mayHideError(p *http.Response) bool {
	if p.StatusCode == http.StatusPartialContent || p.ContentLength > errorResponseMax {
		return false
	}
	body := bufio.NewReader(p.Body)
	p.Body = struct {
		io.Reader
		io.Closer
	}{body, p.Body}
	first, err := body.Peek(1)
	return err == nil && strings.IndexByte("<"+beforeXML, first[0]) >= 0
}

// beforeXML has what may precede an XML document: white space and a byte order mark.
const beforeXML = " \t\r\n\ufeff"

// isErrorDocument reports whether a body is XML with the root element Error. S3 sends that with the status 200 if it
// fails after it has begun to respond. No object of an archive is XML.
func isErrorDocument(body []byte) bool {
	if body = bytes.TrimLeft(body, beforeXML); !bytes.HasPrefix(body, []byte("<")) {
		return false
	}
	for decoder := xml.NewDecoder(bytes.NewReader(body)); ; {
		token, err := decoder.Token()
		if root, is := token.(xml.StartElement); is || err != nil {
			return root.Name.Local == "Error"
		}
	}
}

// asksForRange reports whether a request has the header Range, or Azure's x-ms-range. Azure's SDK does not use the
// canonical spelling that Header.Get expects.
func asksForRange(q *http.Request) bool {
	for name := range q.Header {
		if strings.EqualFold(name, "Range") || strings.EqualFold(name, "x-ms-range") {
			return true
		}
	}
	return false
}
