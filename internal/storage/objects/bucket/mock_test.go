package bucket

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/objectstest"
)

const (
	accessKey, secretKey = "the-access-key", "the-secret-key"
	storeHost            = "store.test"
	chunk                = objectstest.Archive + "/topic/0/1-a"
	pageSize             = 7
)

// world is an in-memory network with a mock S3 server that has one bucket, "backups".
type world struct {
	t        *testing.T
	net      *vnet.Mem
	disk     *vfs.Mem
	own      []string
	settings config.Store
	bucket   *objectstest.S3
	objects  map[string][]byte // the objects of the bucket

	mu       sync.Mutex
	requests []*http.Request
	faults   []http.HandlerFunc // each handles one request instead of the mock
}

// inWorld runs a test against the mock, on the fake clock of a synctest bubble.
func inWorld(t *testing.T, test func(*testing.T, *world)) {
	objectstest.Isolate(t)
	synctest.Test(t, func(t *testing.T) {
		w := &world{t: t, net: vnet.NewMem(clock.Real{}, 1), disk: vfs.NewMem(1), objects: map[string][]byte{},
			settings: config.Store{URL: "s3://backups/prod", Bucket: "backups", Prefix: "prod", Endpoint: "http://" + storeHost,
				PathStyle: true, AccessKey: accessKey, SecretKey: secretKey}}
		w.bucket = &objectstest.S3{Host: storeHost, PageSize: pageSize, Objects: w.objects}
		w.serve(storeHost+":80", &http.Server{Handler: w})
		test(t, w)
	})
}

func (w *world) serve(address string, server *http.Server) {
	listener, err := w.net.Listen(address)
	must(w.t, err)
	w.own = append(w.own, address)
	if server.TLSConfig != nil {
		go func() { _ = server.ServeTLS(listener, "", "") }()
	} else {
		go func() { _ = server.Serve(listener) }()
	}
	w.t.Cleanup(func() {
		server.Close()
		time.Sleep(time.Hour) // let the client connections end
	})
}

func (w *world) env() env.Env {
	return env.Env{Clock: clock.Real{}, FS: w.disk, Net: objectstest.Fence{Net: w.net, T: w.t, Own: w.own}, Rand: env.SystemRand{}}
}

func (w *world) open() objects.Store {
	s, err := Open(w.settings, w.env())
	must(w.t, err)
	return s
}

// begun returns a store that holds the archive marker and one chunk, and clears the recorded requests.
func (w *world) begun() objects.Store {
	s := w.open()
	objectstest.Begin(w.t, s)
	objectstest.Put(w.t, s, chunk, []byte("0123456789"))
	w.seen()
	return s
}

// fail makes the next requests go to `faults`, repeated `times` times. It replaces any pending faults.
func (w *world) fail(times int, faults ...http.HandlerFunc) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.faults = slices.Repeat(faults, times)
}

// seen returns the requests received since the last call.
func (w *world) seen() (requests []*http.Request) {
	w.mu.Lock()
	defer w.mu.Unlock()
	requests, w.requests = w.requests, nil
	return requests
}

func (w *world) ServeHTTP(p http.ResponseWriter, q *http.Request) {
	body, _ := io.ReadAll(q.Body) // a read error shows up as a checksum mismatch
	q.Body = io.NopCloser(bytes.NewReader(body))
	w.mu.Lock()
	w.requests = append(w.requests, q)
	answer := w.answer
	if len(w.faults) > 0 {
		answer, w.faults = w.faults[0], w.faults[1:]
	}
	w.mu.Unlock()
	answer(p, q)
}

func (w *world) answer(p http.ResponseWriter, q *http.Request) { w.bucket.ServeHTTP(p, q) }

func refuse(status int, code, message string, headers ...string) http.HandlerFunc {
	return reply(status, fmt.Sprintf("<Error><Code>%s</Code><Message>%s</Message></Error>", code, message), headers...)
}

// reply returns a handler that sends a fixed response. `headers` holds name and value pairs.
func reply(status int, body string, headers ...string) http.HandlerFunc {
	return func(p http.ResponseWriter, _ *http.Request) {
		for pair := range slices.Chunk(headers, 2) {
			p.Header().Set(pair[0], pair[1])
		}
		p.WriteHeader(status)
		fmt.Fprint(p, body)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fails checks an error's cause and text, and that the text contains no secret, escape character or newline.
func fails(t *testing.T, err error, cause objects.Cause, says string) {
	t.Helper()
	objectstest.Fails(t, err, cause)
	text := fmt.Sprint(err)
	if !strings.Contains(text, says) {
		t.Errorf("got %q, want it to say %q", text, says)
	}
	for _, secret := range []string{accessKey, secretKey, roleToken, webToken, "\x1b", "\n"} {
		if strings.Contains(text, secret) {
			t.Errorf("%q has %q in it", text, secret)
		}
	}
}
