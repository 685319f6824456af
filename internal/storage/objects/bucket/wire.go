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
	dialLimit    = 3 * time.Second
	silenceLimit = 30 * time.Second
	fileMax      = 1 << 20 // of keys or CAs
	refusalMax   = 64 << 10
	documentMax  = 8 << 20 // a page of 1,000 of the longest names has less than 2 MiB
)

func newTransport(caFile string, e env.Env) (*http.Transport, error) {
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dialer(e), DisableCompression: true,
		MaxIdleConnsPerHost: objects.CallsMax, MaxResponseHeaderBytes: refusalMax, TLSHandshakeTimeout: 2 * dialLimit,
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

// undialled is a connection that was never made.
type undialled struct{ error }

func (u undialled) Unwrap() error { return u.error }

func dialer(e env.Env) func(context.Context, string, string) (net.Conn, error) {
	return func(_ context.Context, _, address string) (net.Conn, error) {
		c, err := e.Net.Dial(address, dialLimit)
		if err != nil {
			return nil, undialled{err}
		}
		return watched{c, e.Clock, new(atomic.Int64)}, nil
	}
}

// watched is a connection that fails when nothing has moved in either direction. A slow upload may take as long as it likes.
type watched struct {
	net.Conn
	clock   clock.Clock
	sending *atomic.Int64 // the size of the request under way: buffers may hide how that gets on
}

func (w watched) extend() error {
	return w.SetDeadline(w.clock.Now().Add(silenceLimit + objects.Draining(w.sending.Load())))
}

func (w watched) Read(p []byte) (int, error) {
	if err := w.extend(); err != nil {
		return 0, err
	}
	return w.Conn.Read(p)
}

func (w watched) Write(p []byte) (int, error) {
	if err := w.extend(); err != nil {
		return 0, err
	}
	n, err := w.Conn.Write(p)
	if err == nil {
		_ = w.extend() // the wait for the answer begins now; a connection that has failed says so there
	}
	return n, err
}

// withSize has the connection of a request know its size.
func withSize(q *http.Request) *http.Request {
	return q.WithContext(httptrace.WithClientTrace(q.Context(), &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		c := got.Conn
		for secured, is := c.(*tls.Conn); is; secured, is = c.(*tls.Conn) { // a proxy may have TLS of its own
			c = secured.NetConn()
		}
		if w, is := c.(watched); is {
			w.sending.Store(q.ContentLength)
		}
	}}))
}

// moving is a body that tells when bytes have passed.
type moving struct {
	io.ReadCloser
	moved func()
}

func (m moving) Read(p []byte) (int, error) {
	n, err := m.ReadCloser.Read(p)
	if n > 0 {
		m.moved()
	}
	return n, err
}

// wire is the SDK's HTTP client. It follows no redirect, and reads refusals itself: the SDK drops the region that they name.
type wire struct{ transport http.RoundTripper }

func (w wire) Do(q *http.Request) (*http.Response, error) {
	q.Header.Set("Accept-Encoding", "identity")
	moved := func() { objects.Moved(q.Context()) }
	if q.ContentLength > 0 {
		q.Body = moving{q.Body, moved}
	}
	p, err := w.transport.RoundTrip(withSize(q))
	if err != nil {
		return nil, broken{err}
	}
	if p.StatusCode/100 == 2 {
		p.Body = moving{p.Body, moved}
	}
	if p.StatusCode/100 == 2 && q.Header.Get("Range") != "" {
		return p, nil
	}
	defer p.Body.Close()
	if p.StatusCode/100 != 2 {
		return nil, readRefusal(p)
	}
	document, err := io.ReadAll(io.LimitReader(p.Body, documentMax))
	switch {
	case err != nil:
		return nil, broken{err}
	case len(document) == documentMax:
		return nil, nonsense("it is too long")
	}
	whole := *p
	whole.Body = io.NopCloser(bytes.NewReader(document))
	return &whole, nil
}

func readRefusal(p *http.Response) *refusal {
	r := &refusal{}
	if xml.NewDecoder(io.LimitReader(p.Body, refusalMax)).Decode(r) != nil {
		r = &refusal{} // a proxy's page: the status has to do
	}
	r.status, r.Region = p.StatusCode, cmp.Or(p.Header.Get("X-Amz-Bucket-Region"), r.Region)
	return r
}

// leaveEncodingUnsigned is for Google's front end, which changes Accept-Encoding before the signature is checked.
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
