package azure

import (
	"bytes"
	"crypto/md5"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"fmt"
	"html"
	"io"
	"maps"
	"net/http"
	"net/url"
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
	"holdfast/internal/security/certs/certstest"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/objectstest"
)

const (
	accountKey           = "dGhlLWFjY291bnQta2V5"
	signature            = "the+signature/of=="
	podToken             = "the-token-of-the-pod"
	storeHost, loginHost = "store.test", "login.test"
	chunk                = objectstest.Archive + "/topic/0/1-a"
	pageSize             = 7
)

var sasToken = "?sp=rwdl&sig=" + url.QueryEscape(signature)

// world is an in-memory network with mocks of Microsoft Entra ID and of a storage account that has one container,
// "backups". The account does not check credentials.
type world struct {
	t         *testing.T
	env       env.Env
	settings  config.Store
	variables map[string]string
	entra     objectstest.Entra

	mu       sync.Mutex
	blobs    map[string][]byte
	requests []*http.Request
	faults   map[string][]http.HandlerFunc // by host; each handles one request instead of the mock
}

// inWorld runs a test against the mocks, on the fake clock of a synctest bubble.
func inWorld(t *testing.T, test func(*testing.T, *world)) {
	objectstest.Isolate(t)
	synctest.Test(t, func(t *testing.T) {
		network, own, ca := vnet.NewMem(clock.Real{}, 1), []string{storeHost + ":443", loginHost + ":443"}, certstest.New(t)
		w := &world{t: t, blobs: map[string][]byte{}, faults: map[string][]http.HandlerFunc{},
			env: env.Env{Clock: clock.Real{}, FS: vfs.NewMem(1), Net: objectstest.Fence{Net: network, T: t, Own: own},
				Rand: env.SystemRand{}},
			settings: config.Store{Prefix: "prod", Endpoint: "https://" + storeHost, CAFile: "ca.pem",
				Azure: config.AzureStore{Account: "acme", Container: "backups", AccountKey: accountKey}},
			variables: map[string]string{"AZURE_AUTHORITY_HOST": "https://" + loginHost + "/", "AZURE_TENANT_ID": objectstest.Tenant,
				"AZURE_CLIENT_ID": objectstest.Client, "AZURE_FEDERATED_TOKEN_FILE": "token"}}
		w.write("ca.pem", ca.PEM())
		w.write("token", podToken)
		w.entra.Accepts.Store(new(podToken))
		certificate := ca.IssueWith(t, pkix.Name{}, 1000*time.Hour,
			func(c *x509.Certificate) { c.DNSNames = []string{storeHost, loginHost} })
		for _, address := range own {
			listener, err := network.Listen(address)
			must(t, err)
			server := &http.Server{Handler: w, TLSConfig: &tls.Config{Certificates: []tls.Certificate{certificate.TLS()}}}
			go func() { _ = server.ServeTLS(listener, "", "") }()
			t.Cleanup(func() {
				server.Close()
				time.Sleep(time.Hour) // let the client connections end
			})
		}
		test(t, w)
	})
}

func (w *world) write(name, text string) { must(w.t, vfs.WriteFile(w.env.FS, name, []byte(text))) }

func (w *world) useSAS()      { w.settings.Azure.AccountKey, w.settings.Azure.SASToken = "", sasToken }
func (w *world) useIdentity() { w.settings.Azure.AccountKey, w.settings.FromEnvironment = "", true }

func (w *world) tryOpen() (objects.Store, error) {
	return Opener{Getenv: func(name string) string { return w.variables[name] }}.Open(w.settings, w.env)
}

func (w *world) open() objects.Store {
	s, err := w.tryOpen()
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

// fail makes the next requests to a host go to `faults`, repeated `times` times. It replaces any pending faults.
func (w *world) fail(host string, times int, faults ...http.HandlerFunc) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.faults[host] = slices.Repeat(faults, times)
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
	answer := w.answer
	if q.Host == loginHost {
		answer = w.entra.ServeHTTP
	}
	w.mu.Lock()
	w.requests = append(w.requests, q)
	if faults := w.faults[q.Host]; len(faults) > 0 {
		answer, w.faults[q.Host] = faults[0], faults[1:]
	}
	w.mu.Unlock()
	answer(p, q)
}

func (w *world) answer(p http.ResponseWriter, q *http.Request) {
	name, key, _ := strings.Cut(q.URL.Path[1:], "/")
	body, _ := io.ReadAll(q.Body) // the body is in memory, so this cannot fail
	sum := md5.Sum(body)
	var page bytes.Buffer
	w.mu.Lock()
	content, has := w.blobs[key]
	isIntact := q.Header.Get("Content-MD5") == base64.StdEncoding.EncodeToString(sum[:])
	switch {
	case q.Method == http.MethodPut && isIntact:
		w.blobs[key] = body
	case q.Method == http.MethodDelete:
		delete(w.blobs, key)
	case key == "":
		w.listPage(&page, q.URL.Query())
	}
	w.mu.Unlock()
	switch {
	case name != "backups":
		refuse(404, "ContainerNotFound", "")(p, q)
	case q.Method == http.MethodPut && !isIntact:
		refuse(400, "Md5Mismatch", "")(p, q)
	case q.Method == http.MethodPut:
		reply(http.StatusCreated, "", "ETag", `"0x1"`)(p, q)
	case key == "":
		reply(200, page.String())(p, q)
	case !has:
		refuse(404, "BlobNotFound", "")(p, q)
	case q.Method == http.MethodDelete:
		p.WriteHeader(http.StatusAccepted)
	case len(content) == 0:
		refuse(416, "InvalidRange", "")(p, q)
	default:
		q.Header.Set("Range", q.Header.Get("X-Ms-Range"))
		http.ServeContent(p, q, "", time.Time{}, bytes.NewReader(content))
	}
}

// listPage writes one page of a listing. It pages by keys, so the same directory can appear on two pages.
func (w *world) listPage(p io.Writer, query url.Values) {
	prefix, next := query.Get("prefix"), ""
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(w.blobs)), func(key string) bool {
		return !strings.HasPrefix(key, prefix) || key <= query.Get("marker")
	})
	if len(keys) > pageSize {
		keys, next = keys[:pageSize], keys[pageSize-1]
	}
	fmt.Fprint(p, "<EnumerationResults><Blobs>")
	for _, key := range keys {
		if dir, _, isDir := strings.Cut(key[len(prefix):], "/"); isDir {
			fmt.Fprintf(p, "<BlobPrefix><Name>%s%s/</Name></BlobPrefix>", prefix, dir)
		} else {
			fmt.Fprintf(p, "<Blob><Name>%s</Name><Properties><Content-Length>%d</Content-Length></Properties></Blob>", key,
				len(w.blobs[key]))
		}
	}
	fmt.Fprintf(p, "</Blobs><NextMarker>%s</NextMarker></EnumerationResults>", next)
}

func refuse(status int, code, message string) http.HandlerFunc {
	return reply(status, fmt.Sprintf("\ufeff<Error><Code>%s</Code><Message>%s</Message></Error>", code, html.EscapeString(message)))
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
	for _, secret := range []string{accountKey, signature, url.QueryEscape(signature), podToken, "access-token", "\x1b", "\n"} {
		if strings.Contains(text, secret) {
			t.Errorf("%q has %q in it", text, secret)
		}
	}
}
