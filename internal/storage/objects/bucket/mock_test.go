package bucket

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"html"
	"io"
	"maps"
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
	locked   map[string]string // undeletable keys, and their error codes in a batch delete

	mu       sync.Mutex
	objects  map[string][]byte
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

func (w *world) answer(p http.ResponseWriter, q *http.Request) {
	bucket, key, _ := strings.Cut(q.URL.Path[1:], "/")
	if name, isHost := strings.CutSuffix(q.Host, "."+storeHost); isHost {
		bucket, key = name, q.URL.Path[1:]
	}
	body, _ := io.ReadAll(q.Body) // the body is in memory, so this cannot fail
	sum := md5.Sum(body)
	w.mu.Lock()
	content, has := w.objects[key]
	w.mu.Unlock()
	switch {
	case bucket != "backups":
		refuse(404, "NoSuchBucket", "")(p, q)
	case (q.Method == http.MethodPut || len(body) > 0) &&
		q.Header.Get("Content-MD5") != base64.StdEncoding.EncodeToString(sum[:]):
		refuse(400, "BadDigest", "")(p, q)
	case q.Method == http.MethodPut:
		w.change(func() { w.objects[key] = body })
		p.Header().Set("ETag", fmt.Sprintf(`"%x"`, sum))
	case q.Method == http.MethodPost:
		w.deleteBatch(p, body)
	case q.Method == http.MethodDelete && w.locked[key] != "":
		refuse(403, "AccessDenied", "")(p, q)
	case q.Method == http.MethodDelete:
		w.change(func() { delete(w.objects, key) })
		p.WriteHeader(http.StatusNoContent)
	case key == "":
		w.change(func() { w.listPage(p, q, slices.Sorted(maps.Keys(w.objects))) })
	case !has:
		refuse(404, "NoSuchKey", "")(p, q)
	case len(content) == 0:
		refuse(416, "InvalidRange", "")(p, q)
	default:
		http.ServeContent(p, q, "", time.Time{}, bytes.NewReader(content))
	}
}

func (w *world) deleteBatch(p http.ResponseWriter, body []byte) {
	var batch struct {
		Keys []string `xml:"Object>Key"`
	}
	if xml.Unmarshal(body, &batch) != nil || len(batch.Keys) > 1000 {
		refuse(400, "MalformedXML", "")(p, nil)
		return
	}
	fmt.Fprint(p, "<DeleteResult>")
	for _, key := range batch.Keys {
		if code := w.locked[key]; code != "" {
			fmt.Fprintf(p, "<Error><Key>%s</Key><Code>%s</Code></Error>", html.EscapeString(key), code)
			continue
		}
		w.change(func() { delete(w.objects, key) })
		fmt.Fprintf(p, "<Deleted><Key>%s</Key></Deleted>", html.EscapeString(key))
	}
	fmt.Fprint(p, "</DeleteResult>")
}

func (w *world) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// listPage writes one page of a listing. It pages by keys, so the same directory can appear on two pages.
func (w *world) listPage(p http.ResponseWriter, q *http.Request, keys []string) {
	query := q.URL.Query()
	keys = slices.DeleteFunc(keys, func(key string) bool {
		return !strings.HasPrefix(key, query.Get("prefix")) || key <= query.Get("continuation-token")
	})
	fmt.Fprintf(p, "<ListBucketResult><IsTruncated>%t</IsTruncated>", len(keys) > pageSize)
	if len(keys) > pageSize {
		keys = keys[:pageSize]
		fmt.Fprintf(p, "<NextContinuationToken>%s</NextContinuationToken>", keys[pageSize-1])
	}
	for _, key := range keys {
		if dir, _, isDir := strings.Cut(key[len(query.Get("prefix")):], "/"); isDir && query.Get("delimiter") == "/" {
			fmt.Fprintf(p, "<CommonPrefixes><Prefix>%s%s/</Prefix></CommonPrefixes>", query.Get("prefix"), dir)
		} else {
			fmt.Fprintf(p, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", key, len(w.objects[key]))
		}
	}
	fmt.Fprint(p, "</ListBucketResult>")
}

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
