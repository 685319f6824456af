package decodetest

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/platform/vfs"
)

// Registry is a fake schema registry with Confluent's API, preloaded with the schemas of Samples. It is also an
// http.Handler, so a test can serve it over TLS.
type Registry struct {
	URL string
	// Fake lets tests add schemas (SeedSchema, with ids from FreeID upwards) and override responses (Intercept).
	Fake *srfake.Registry

	requests atomic.Int64
	status   atomic.Int64
	login    atomic.Pointer[string]
}

// FreeID is the first schema id that tests may use without colliding with the samples.
const FreeID = 100

// NewRegistry starts a Registry on a loopback address. It is stopped when the test ends.
func NewRegistry(t testing.TB) *Registry {
	r := &Registry{Fake: srfake.NewRegistry()}
	seed(r.Fake)
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.URL = server.URL
	return r
}

// statusHang is the pseudo HTTP status that makes the registry never respond.
const statusHang = -1

func (r *Registry) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	r.requests.Add(1)
	switch status, login := r.status.Load(), r.login.Load(); {
	case status == statusHang:
		<-q.Context().Done()
	case status != 0:
		http.Error(w, "out of order", int(status))
	case login != nil && q.Header.Get("Authorization") != *login:
		http.Error(w, "wrong login: "+q.Header.Get("Authorization"), http.StatusUnauthorized)
	case q.Method == http.MethodPost && strings.HasSuffix(q.URL.Path, "/versions"):
		r.register(w, q)
	default:
		r.Fake.Handler().ServeHTTP(w, q)
	}
}

// register registers a schema and responds with the result of looking it up. That response includes the GUID, which
// serializers need for headers and which srfake omits on registration.
func (r *Registry) register(w http.ResponseWriter, q *http.Request) {
	schema, err := io.ReadAll(q.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	post := func(w http.ResponseWriter, path string) {
		r.Fake.Handler().ServeHTTP(w, httptest.NewRequestWithContext(q.Context(), http.MethodPost, path, bytes.NewReader(schema)))
	}
	registered := httptest.NewRecorder()
	if post(registered, q.URL.EscapedPath()); registered.Code != http.StatusOK {
		http.Error(w, registered.Body.String(), registered.Code)
		return
	}
	post(w, strings.TrimSuffix(q.URL.EscapedPath(), "/versions"))
}

// Fail makes the registry respond to every request with the given HTTP status. Fail(0) restores normal operation,
// also after Hang.
func (r *Registry) Fail(status int) { r.status.Store(int64(status)) }

// Hang makes the registry block every request until its client gives up.
func (r *Registry) Hang() { r.status.Store(statusHang) }

// Require makes the registry reject requests whose Authorization header differs from the given value.
func (r *Registry) Require(authorization string) { r.login.Store(&authorization) }

// Requests returns the number of requests received.
func (r *Registry) Requests() int { return int(r.requests.Load()) }

// Client returns an unauthenticated client for this registry.
func (r *Registry) Client(t testing.TB) *schemalookup.Client {
	t.Helper()
	c, err := schemalookup.New(schemalookup.Settings{URL: r.URL}, vfs.OS{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// GUIDHeader returns the value of a schema id header that identifies version 1 of a subject by its GUID.
func (r *Registry) GUIDHeader(t testing.TB, subject string, indexes ...int) []byte {
	t.Helper()
	s, ok := r.Fake.GetSchema(subject, 1)
	if !ok {
		t.Fatalf("no subject %s", subject)
	}
	header, err := new(sr.ConfluentHeader).AppendEncodeGUID(nil, s.GUID, indexes)
	if err != nil {
		t.Fatal(err)
	}
	return header
}
