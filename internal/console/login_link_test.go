package console

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/env"
	"holdfast/internal/serving/admin"
)

func TestLink_LetsOneBrowserInUntilRulesAreEnforced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const page, onwards, closed = 404, 303, 403 // this console has no pages, so 404 means access was granted
		host, settings := &loneHost{entry: admin.Entry{Address: "a:1", Open: true}}, &config.Broker{}
		settings.AdminConsole = "auto"
		c := New(Options{Host: host, Config: settings, Env: env.NewReal(), Log: slog.New(slog.DiscardHandler)})
		defer time.Sleep(time.Minute) // let the clients' timers expire
		defer c.Close()
		get := func(what, path, cookie string, want int) (newCookie string) {
			t.Helper()
			q, got := httptest.NewRequest(http.MethodGet, "http://127.0.0.1:9644"+path, nil), httptest.NewRecorder()
			q.Header.Set("Cookie", cookie)
			if c.ServeHTTP(got, q); got.Code != want {
				t.Errorf("%s: %d, want %d", what, got.Code, want)
			}
			return got.Header().Get("Set-Cookie")
		}
		link := func() string {
			path, err := c.Link()
			if err != nil {
				t.Fatal(err)
			}
			return path
		}
		first, late := link(), link()
		get("no key", linkPath, "", closed)
		cookie := get("a link", first, "", onwards)
		get("the same link", first, "", closed)
		get("another browser", "/", "", closed)
		time.Sleep(linkTTL)
		get("an old link", late, "", closed)
		get("the session", "/", cookie, page)
		form, got := httptest.NewRequest(http.MethodPost, "http://127.0.0.1:9644/change/create-topic", nil), httptest.NewRecorder()
		form.Header.Set("Origin", "http://127.0.0.1:9644")
		c.ServeHTTP(got, form)
		if want := "The change was not made."; got.Code != closed || !strings.Contains(got.Body.String(), want) {
			t.Errorf("a form without a session: %d %q, want %d and %q", got.Code, got.Body, closed, want)
		}
		host.entry.Enforced = true
		get("the session under rules", "/", cookie, onwards)
		if path := link(); path != "/" {
			t.Errorf("under rules the link is %s", path)
		}
	})
}

func TestClosedTo_NamesTheProxyAndTheFix(t *testing.T) {
	why := denialBySetting(false, "loopback", admin.Entry{Open: true})
	for _, want := range []string{"proxy", "admin.console=auto", "holdfast console --url"} {
		if !strings.Contains(why, want) {
			t.Errorf("%q lacks %q", why, want)
		}
	}
}
