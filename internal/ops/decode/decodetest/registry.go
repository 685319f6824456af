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

	"holdfast/internal/ops/decode/registry"
	"holdfast/internal/platform/vfs"
)

// Registry has Confluent's API, and the schemas of Samples. It is an http.Handler, too, for a server with TLS.
type Registry struct {
	URL string
	// Fake takes more schemas (SeedSchema, with ids from FreeID on) and other answers (Intercept).
	Fake *srfake.Registry

	requests atomic.Int64
	status   atomic.Int64
	login    atomic.Pointer[string]
}

// FreeID is the first id that the samples leave free.
const FreeID = 100

// NewRegistry listens on the loopback address until the test ends.
func NewRegistry(t testing.TB) *Registry {
	r := &Registry{Fake: srfake.NewRegistry()}
	seed(r.Fake)
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.URL = server.URL
	return r
}

// silence is the status that stands for no answer.
const silence = -1

func (r *Registry) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	r.requests.Add(1)
	switch status, login := r.status.Load(), r.login.Load(); {
	case status == silence:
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

// register answers as a look-up does: with the GUID, which a serializer needs for a header and srfake leaves out.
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

// Fail answers every request with an HTTP status; 0 ends that, and Hang.
func (r *Registry) Fail(status int) { r.status.Store(int64(status)) }

// Hang answers no request, until its client gives up.
func (r *Registry) Hang() { r.status.Store(silence) }

// Require refuses requests without this value of the header Authorization.
func (r *Registry) Require(authorization string) { r.login.Store(&authorization) }

// Requests is how many have come.
func (r *Registry) Requests() int { return int(r.requests.Load()) }

// Client asks this registry without a login.
func (r *Registry) Client(t testing.TB) *registry.Client {
	t.Helper()
	c, err := registry.New(registry.Settings{URL: r.URL}, vfs.OS{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// GUIDHeader is the value of a header that names the first version of a subject by its GUID.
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
