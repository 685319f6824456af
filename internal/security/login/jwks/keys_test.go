package jwks_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"crypto/ed25519"

	"github.com/go-jose/go-jose/v4"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/login/jwks"
)

func keys(t *testing.T, n int) string {
	t.Helper()
	var set jose.JSONWebKeySet
	for i := range n {
		public, _, err := ed25519.GenerateKey(nil)
		if err != nil {
			t.Fatal(err)
		}
		set.Keys = append(set.Keys, jose.JSONWebKey{Key: public, KeyID: fmt.Sprint(i)})
	}
	text, err := json.Marshal(set)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// rig is a JWKS server on loopback and a key cache that fetches from it.
type rig struct {
	t     *testing.T
	clock *clock.Sim
	asked atomic.Int64
	reply atomic.Pointer[http.HandlerFunc]
	keys  *jwks.Keys
}

func start(t *testing.T, reply http.HandlerFunc) *rig {
	t.Helper()
	r := &rig{t: t, clock: clock.NewSim(time.Unix(1000, 0))}
	r.reply.Store(&reply)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		r.asked.Add(1)
		(*r.reply.Load())(w, q)
	}))
	t.Cleanup(server.Close)
	r.run(server.URL+"/keys", vfs.OS{})
	return r
}

func (r *rig) run(url string, fs vfs.FS) {
	r.t.Helper()
	var err error
	if r.keys, err = jwks.New(jwks.Options{URL: url, Refresh: time.Hour, FS: fs, Net: vnet.TCP{}, Clock: r.clock,
		Log: slog.New(slog.DiscardHandler)}); err != nil {
		r.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { defer close(done); r.keys.Run(ctx) }()
	r.t.Cleanup(func() { cancel(); <-done })
}

func serve(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(text)) }
}

// refetch requests fresh keys and returns how many keys there are.
func (r *rig) refetch() int { return r.keys.Refetch(nil).Len() }

// Any number of tokens with unknown keys must cause only a few JWKS fetches.
func TestKeys_UnknownOnesCauseFewLooks(t *testing.T) {
	r := start(t, serve(keys(t, 1)))
	if n := r.refetch(); n != 1 { // the first login waits for the first fetch
		t.Fatalf("%d keys", n)
	}
	next := serve(keys(t, 2))
	r.reply.Store(&next)
	for range 1000 {
		if n := r.refetch(); n != 1 {
			t.Fatalf("looked again at once: %d keys", n)
		}
	}
	r.clock.Advance(30 * time.Second)
	if n := r.refetch(); n != 2 || r.keys.Current().Len() != 2 {
		t.Errorf("after half a minute: %d keys", n)
	}
	if n := r.asked.Load(); n != 2 {
		t.Errorf("the server was asked %d times", n)
	}
}

// A response that is not a valid key set must leave the cached keys unchanged.
func TestKeys_GoodOnesStay(t *testing.T) {
	r := start(t, serve(keys(t, 3)))
	r.refetch()
	elsewhere := httptest.NewServer(serve(keys(t, 9)))
	defer elsewhere.Close()
	for what, reply := range map[string]http.HandlerFunc{
		"an error": func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, keys(t, 9), http.StatusInternalServerError)
		},
		"a redirect": func(w http.ResponseWriter, q *http.Request) { http.Redirect(w, q, elsewhere.URL, http.StatusFound) },
		"nonsense":   serve("<html>"),
		"no keys":    serve(`{"keys":[]}`),
		"too much":   serve(keys(t, 9) + strings.Repeat(" ", 1<<20)),
		"half an answer": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "9999")
			_, _ = w.Write([]byte("{"))
		},
	} {
		r.reply.Store(&reply)
		r.clock.Advance(time.Hour) // also passes the backoff after failures
		if n := r.refetch(); n != 3 || r.keys.Current().Len() != 3 {
			t.Errorf("%s: %d keys, %d in force", what, n, r.keys.Current().Len())
		}
	}
}

// serverBehaviour describes how a fake server treats new connections.
type serverBehaviour struct {
	answer string // raw response; empty for none
	closed bool   // the dial times out
}

// slowNet dials a fake server whose behaviour the test can change.
type slowNet struct {
	vnet.Net
	now atomic.Pointer[serverBehaviour]
}

func (n *slowNet) Dial(_ string, timeout time.Duration) (net.Conn, error) {
	s := n.now.Load()
	if s.closed {
		<-time.After(timeout)
		return nil, errors.New("nobody is there")
	}
	here, there := net.Pipe()
	go func() {
		_, _ = there.Read(make([]byte, 4096))
		_, _ = there.Write([]byte(s.answer))
		_, _ = io.Copy(io.Discard, there)
	}()
	return here, nil
}

// Wherever the JWKS server hangs, the fetch must time out after ten seconds and leak nothing. Cached keys stay
// valid throughout, and a caller that waits for new keys gets the cached set.
func TestKeys_AServerThatHangs(t *testing.T) {
	good := keys(t, 2)
	for _, c := range []struct {
		where, scheme string
		known         int
		hangs         serverBehaviour
	}{
		{"before it takes the connection", "http", 2, serverBehaviour{closed: true}},
		{"in the TLS handshake", "https", 0, serverBehaviour{}},
		{"before its answer", "http", 2, serverBehaviour{}},
		{"within its answer", "http", 2, serverBehaviour{answer: "HTTP/1.1 200 OK\r\nContent-Length: 9999\r\n\r\n{\"keys\":["}},
	} {
		synctest.Test(t, func(t *testing.T) {
			server := new(slowNet)
			server.now.Store(&serverBehaviour{answer: fmt.Sprintf("HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(good), good)})
			k, err := jwks.New(jwks.Options{URL: c.scheme + "://127.0.0.1/keys", Refresh: time.Hour, Net: server, Clock: &clock.Wall{},
				Log: slog.New(slog.DiscardHandler)})
			if err != nil {
				t.Fatal(err)
			}
			go k.Run(t.Context())
			if n := k.Refetch(nil).Len(); n != c.known {
				t.Fatalf("%s: %d keys at first", c.where, n)
			}
			server.now.Store(&c.hangs)
			<-time.After(time.Minute)
			synctest.Wait()
			began := time.Now()
			time.AfterFunc(5*time.Second, func() {
				if n := k.Current().Len(); n != c.known {
					t.Errorf("%s: %d keys count meanwhile", c.where, n)
				}
			})
			set := k.Refetch(nil)
			if took := time.Since(began); took > 10*time.Second || c.known > 0 && took < 10*time.Second || set.Len() != c.known {
				t.Errorf("%s: %d keys after %v", c.where, set.Len(), took)
			}
		})
	}
}

func TestKeys_File(t *testing.T) {
	ground := env.NewTest(1)
	r := &rig{t: t, clock: clock.NewSim(time.Unix(1000, 0))}
	write := func(text string) {
		f, err := ground.FS.OpenFile("/keys.json", vfs.Create|vfs.Write)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if _, err := f.WriteAt([]byte(text), 0); err != nil {
			t.Fatal(err)
		}
	}
	write(keys(t, 1))
	r.run("file:///keys.json", ground.FS)
	if n := r.refetch(); n != 1 {
		t.Errorf("%d keys", n)
	}
}
