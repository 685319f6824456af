package console

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/admin"
)

// loneHost is an admin.Host whose Dial always fails.
type loneHost struct {
	admin.Host
	entry admin.Entry
}

func (h loneHost) Entry() admin.Entry { return h.entry }

func (loneHost) Dial(context.Context, string, admin.User, netip.AddrPort) (net.Conn, error) {
	return nil, errors.New("no broker")
}

func TestWhoIsAnswered(t *testing.T) {
	const page, login, closed, starting = 404, 303, 403, 503 // this console has no pages, so 404 means access was granted
	open, enforced := admin.Entry{Address: "a:1", Open: true}, admin.Entry{Address: "a:1", Open: true, Enforced: true}
	for _, c := range []struct {
		setting     string
		entry       admin.Entry
		here, there int
	}{
		{"auto", open, login, closed},
		{"loopback", open, page, closed},
		{"auto", enforced, login, login},
		{"auto", admin.Entry{Address: "a:1"}, login, closed},
		{"auto", admin.Entry{Starting: "it waits"}, starting, closed},
		{"loopback", enforced, login, closed},
		{"all", open, page, page},
		{"all", admin.Entry{Address: "a:1"}, login, login},
		{"off", enforced, closed, closed},
		{"", open, closed, closed},
	} {
		settings := &config.Broker{}
		settings.AdminConsole = c.setting
		console := New(Options{Host: loneHost{entry: c.entry}, Config: settings, Env: env.NewReal()})
		for from, want := range map[string]int{"127.0.0.1:5": c.here, "[::ffff:127.0.0.1]:5": c.here, "192.0.2.1:5": c.there, "": c.there} {
			q, got := httptest.NewRequest(http.MethodGet, "http://127.0.0.1:9644/", nil), httptest.NewRecorder()
			q.RemoteAddr = from
			if console.ServeHTTP(got, q); got.Code != want {
				t.Errorf("admin.console=%s, %+v, from %q: %d, want %d", c.setting, c.entry, from, got.Code, want)
			}
		}
		console.Close()
	}
}

func FuzzOwnPath(f *testing.F) {
	for _, seed := range []string{"", "/topics?q=a", "//other.example", `/\other.example`, "/\t/other.example", "https://other.example",
		"javascript:x", "/group?name=//", "///other.example", "/../x", "/a/%2e%2e/%2E.", "/.. "} {
		f.Add(seed)
	}
	base := &url.URL{Scheme: "http", Host: "broker"}
	f.Fuzz(func(t *testing.T, next string) {
		// normalized as a browser would
		asRead := strings.NewReplacer(`\`, "/", "\t", "", "\n", "", "\r", "").Replace(safeRedirectPath(next))
		if to, err := base.Parse(asRead); err == nil && to.Host != "broker" || strings.HasPrefix(asRead, "//") {
			t.Errorf("%q leads to %q", next, asRead)
		}
		asRead = strings.NewReplacer("%2e", ".", "%2E", ".").Replace(strings.TrimRight(asRead, " "))
		if to, err := base.Parse("/root" + asRead); err == nil && !strings.HasPrefix(to.Path, "/root/") {
			t.Errorf("%q leads out of the root, to %s", next, to)
		}
	})
}

func TestSessions_End(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := sessions{clock: clock.Real{}, rand: env.NewReal().Rand}
		begin := func(user kafka.Principal) string {
			token, err := s.begin(user, func() bool { return true })
			if err != nil {
				t.Fatal(err)
			}
			return token
		}
		idle, busy := begin("User:a"), begin("User:a")
		for lived := time.Duration(0); lived < sessionLife; lived += sessionIdle / 2 {
			if s.user(busy) != "User:a" || lived == sessionIdle && s.user(idle) != "" {
				t.Fatalf("after %s: %q and %q", lived, s.user(busy), s.user(idle))
			}
			time.Sleep(sessionIdle / 2)
		}
		if s.user(busy) != "" || s.user("") != "" {
			t.Error("a session outlives its time")
		}
		other, oldest := begin("User:b"), begin("User:a")
		for range sessionsPerUser {
			time.Sleep(time.Second)
			begin("User:a")
		}
		if s.user(oldest) != "" || s.user(other) != "User:b" {
			t.Errorf("too many sessions of one user leave %q and %q", s.user(oldest), s.user(other))
		}
	})
}

func TestSeats_AreBoundedAndEndWhenNobodyLooks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := userPool{ctx: t.Context(), clock: clock.Real{}, host: loneHost{}}
		take := func(i int) (*userState, error) {
			return s.acquire(admin.User{Principal: kafka.Principal(fmt.Sprint("User:", i))}, netip.MustParseAddrPort("127.0.0.1:1"))
		}
		var taken []*userState
		for i := range userStatesMax {
			x, err := take(i)
			if err != nil {
				t.Fatal(err)
			}
			taken = append(taken, x)
		}
		if _, err := take(userStatesMax); err != errBusy {
			t.Fatalf("one too many: %v", err)
		}
		streams := 0
		for _, x := range taken {
			for s.beginStream(x) {
				streams++
			}
		}
		s.endStream(taken[0])
		if streams != streamsMax || taken[1].streams != streamsPerUser || !s.beginStream(taken[9]) {
			t.Errorf("%d streams, %d of one seat, or none after one has ended", streams, taken[1].streams)
		}
		s.release(taken[0])
		var err error
		if taken[0], err = take(userStatesMax); err != nil {
			t.Fatalf("after one was left: %v", err)
		}
		time.Sleep(2 * userIdleTimeout)
		for _, x := range taken {
			if x.cache.ctx.Err() != nil {
				t.Fatal("a seat was closed while it was used")
			}
			s.release(x)
		}
		time.Sleep(userIdleTimeout)
		synctest.Wait()
		if len(s.all) > 0 {
			t.Errorf("%d seats are left", len(s.all))
		}
	})
}

func TestCached_ShowsAnOldValueWithItsAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := seatIn(t, &budget{})
		var loads, takes atomic.Int64
		expect := func(value int64, late, waited time.Duration) {
			t.Helper()
			r, began := &Request{state: x}, time.Now()
			got, err := Cached(r, "", time.Second, func(context.Context) (int64, error) {
				time.Sleep(time.Duration(takes.Load()))
				return loads.Add(1), nil
			})
			if got != value || err != nil || time.Duration(r.staleAge.Load()) != late || time.Since(began) != waited {
				t.Errorf("value %d, error %v, %s old, after %s", got, err, time.Duration(r.staleAge.Load()), time.Since(began))
			}
		}
		expect(1, 0, 0)
		expect(1, 0, 0)
		time.Sleep(time.Second)
		expect(2, 0, 0)
		takes.Store(int64(10 * time.Second)) // simulates a frozen broker
		time.Sleep(time.Second)
		expect(2, 0, refreshWait)
		time.Sleep(6*time.Second - refreshWait)
		expect(2, 7*time.Second, 0)
		time.Sleep(time.Hour)
		expect(4, 0, 10*time.Second)
		x.cache.clear()
		expect(5, 0, 10*time.Second)
		if _, err := Cached(&Request{state: x}, "", 0, func(context.Context) (bool, error) { panic("a fault") }); err == nil {
			t.Error("a panic has given a value")
		}
	})
}

func TestCachedWhileUnchanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := seatIn(t, &budget{})
		var loads int
		var failure error
		expect := func(after time.Duration, revision int64, value int) {
			t.Helper()
			time.Sleep(after)
			r := &Request{state: x, entry: admin.Entry{Revision: revision}}
			got, err := CachedWhileUnchanged(r, "", time.Second, func(context.Context) (int, error) {
				loads++
				return loads, failure
			})
			if got != value || !errors.Is(err, failure) || r.staleAge.Load() != 0 {
				t.Errorf("value %d, error %v, %s old; want %d", got, err, time.Duration(r.staleAge.Load()), value)
			}
		}
		expect(0, 7, 1)
		expect(time.Hour, 7, 1)
		expect(0, 8, 2)
		expect(0, 9, 2) // a change does not trigger an earlier refresh
		expect(time.Second, 9, 3)
		failure = errors.New("no answer")
		expect(time.Second, 10, 4)
		failure = nil
		expect(time.Second, 10, 5)
		x.cache.clear()
		expect(0, 10, 6)
	})
}

func TestPaginate(t *testing.T) {
	for query, want := range map[string]string{
		"q=a":         "50 {1 50 101  /l?page=2&q=a  /l?page=3&q=a}",
		"page=x":      "50 {1 50 101  /l?page=2  /l?page=3}",
		"page=999999": "1 {101 101 101 /l?page=2  /l }",
	} {
		rows, p := Paginate(&Request{Request: httptest.NewRequest(http.MethodGet, "/l?"+query, nil)}, make([]int, 101))
		if got := fmt.Sprint(len(rows), " ", p); got != want {
			t.Errorf("%s: %s, want %s", query, got, want)
		}
	}
}
