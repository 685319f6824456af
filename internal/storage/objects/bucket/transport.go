package bucket

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/xml"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"

	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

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
	documentMax      = 8 << 20 // the size limit for a response; a page of 1,000 of the longest names is under 2 MiB
)

func newTransport(caFile string, e env.Env) (*http.Transport, error) {
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dialer(e), DisableCompression: true,
		MaxIdleConnsPerHost: objects.CallsMax, MaxResponseHeaderBytes: errorResponseMax, TLSHandshakeTimeout: 2 * dialLimit,
		ExpectContinueTimeout: time.Second, IdleConnTimeout: silenceLimit,
		TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12}}
	if caFile == "" {
		return t, nil
	}
	pem, err := vfs.ReadFile(e.FS, caFile, fileMax)
	if err != nil {
		return nil, objects.Errorf(objects.NoSettings, "read archive.s3.ca.file: %v", err)
	}
	t.TLSClientConfig.RootCAs = x509.NewCertPool()
	if !t.TLSClientConfig.RootCAs.AppendCertsFromPEM(pem) {
		return nil, objects.Errorf(objects.NoSettings, "archive.s3.ca.file: %s has no certificate in the form of PEM", caFile)
	}
	return t, nil
}

// dialError wraps the failure to establish a connection to the store.
type dialError struct{ error }

func (u dialError) Unwrap() error { return u.error }

func dialer(e env.Env) func(context.Context, string, string) (net.Conn, error) {
	return func(_ context.Context, _, address string) (net.Conn, error) {
		c, err := e.Net.Dial(address, dialLimit)
		if err != nil {
			return nil, dialError{err}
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

// httpClient is the HTTP client given to the AWS SDK. It follows no redirects, and parses error responses itself,
// because the SDK drops the region that they name.
type httpClient struct{ transport http.RoundTripper }

func (w httpClient) Do(q *http.Request) (*http.Response, error) {
	q.Header.Set("Accept-Encoding", "identity")
	moved := func() { objects.ReportProgress(q.Context()) }
	if q.ContentLength > 0 {
		q.Body = progressBody{q.Body, moved}
	}
	p, err := w.transport.RoundTrip(withSize(q))
	if err != nil {
		return nil, connError{err}
	}
	if p.StatusCode/100 == 2 {
		p.Body = progressBody{p.Body, moved}
	}
	if p.StatusCode/100 == 2 && q.Header.Get("Range") != "" {
		return p, nil
	}
	defer p.Body.Close()
	if p.StatusCode/100 != 2 {
		return nil, readErrorResponse(p)
	}
	document, err := io.ReadAll(io.LimitReader(p.Body, documentMax))
	switch {
	case err != nil:
		return nil, connError{err}
	case len(document) == documentMax:
		return nil, badResponse("it is too long")
	}
	whole := *p
	whole.Body = io.NopCloser(bytes.NewReader(document))
	return &whole, nil
}

func readErrorResponse(p *http.Response) *errorResponse {
	r := &errorResponse{}
	if xml.NewDecoder(io.LimitReader(p.Body, errorResponseMax)).Decode(r) != nil {
		r = &errorResponse{} // the body is not S3's XML, such as a proxy's error page, so only the status is used
	}
	r.status, r.Region = p.StatusCode, cmp.Or(p.Header.Get("X-Amz-Bucket-Region"), r.Region)
	return r
}

// leaveEncodingUnsigned excludes the Accept-Encoding header from the request signature. Google's front end changes
// that header before the signature is checked.
func leaveEncodingUnsigned(stack *middleware.Stack) error {
	return stack.Finalize.Insert(middleware.FinalizeMiddlewareFunc("LeaveEncodingUnsigned",
		func(ctx context.Context, in middleware.FinalizeInput, next middleware.FinalizeHandler) (
			middleware.FinalizeOutput, middleware.Metadata, error) {
			if q, is := in.Request.(*smithyhttp.Request); is {
				q.Header.Del("Accept-Encoding")
			}
			return next.HandleFinalize(ctx, in)
		}), "Signing", middleware.Before)
}
