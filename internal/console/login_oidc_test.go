package console_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/console"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/sso/ssotest"
)

// ssoFixture is a broker with single sign-on, whose console is behind a proxy with a path.
type ssoFixture struct {
	*consoletest.Cluster
	provider *ssotest.Provider
	base     string
}

// visibleTopics is a page that names the user, and the topics that the user may describe.
var visibleTopics = console.PageSet{Routes: map[string]func(*console.Request) error{"GET /{$}": func(r *console.Request) error {
	m, err := r.Admin.Metadata(r.Context())
	if err != nil {
		return err
	}
	return r.Download("topics", fmt.Append(nil, r.User, " sees ", m.Topics.Names()))
}}}

func (f ssoFixture) browser(followsRedirects bool) *consoletest.Browser {
	b := f.Browser()
	b.Base = f.base
	if !followsRedirects {
		b.Client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	}
	return b
}

// begin starts a login in a browser that follows no redirects, and returns the path to which the provider sends the
// browser back.
func (f ssoFixture) begin(b *consoletest.Browser, next string) string {
	back := f.provider.Authorize(b.Get("/login/oidc?next=" + url.QueryEscape(next)).Header.Get("Location"))
	return strings.TrimPrefix(back.String(), f.base)
}

func wantRefusal(t *testing.T, b *consoletest.Browser, got consoletest.Response, text string) {
	t.Helper()
	if got.Status != http.StatusForbidden || !strings.Contains(got.Text(), text) {
		t.Errorf("got %d %s, want %q", got.Status, got.Text(), text)
	}
	if page := b.Get("/").Body; strings.Contains(page, "User:") {
		t.Errorf("the refused browser is logged in: %s", page)
	}
}

func TestSingleSignOn(t *testing.T) {
	t.Parallel()
	f := ssoFixture{provider: ssotest.Start(t, httptest.NewServer, time.Now)}
	f.Cluster = consoletest.Start(t, consoletest.Options{Secure: true, Set: append(f.provider.Settings(), consoletest.WithRoot,
		"sasl.oauthbearer.groups.claim.name=groups", "sasl.oauthbearer.clock.skew.seconds=600",
		"admin.console.oidc.parameters=audience=kafka")}, visibleTopics)
	f.base = f.Proxy(false) + consoletest.Root
	t.Run("the authorization request", f.testRequest)
	t.Run("refusals", f.testRefusals)
	t.Run("no redirect to another site", f.testRedirects)
	t.Run("renewal, logout and the end", f.testSession)
	f.provider.Close()
	f.browser(false).Await("/login/oidc", "cannot reach the identity provider")
	if got := f.Login("admin").Get("/"); !strings.Contains(got.Body, "User:admin") {
		t.Errorf("while the provider is down, a password gives: %s", got.Text())
	}
}

func (f ssoFixture) testRequest(t *testing.T) {
	b := f.browser(false)
	if page := b.Get("/login?next=/a").Body; !strings.Contains(page, `href="`+consoletest.Root+`/login/oidc?next=%2fa"`) {
		t.Errorf("the login page has no link: %s", page)
	}
	to, err := url.Parse(b.Get("/login/oidc").Header.Get("Location"))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"redirect_uri": f.base + "/login/oidc/callback", "code_challenge_method": "S256",
		"response_type": "code", "audience": "kafka", "scope": "openid profile email offline_access"} {
		if got := to.Query().Get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	direct := f.browser(false)
	direct.Base = f.URL(0)
	got := direct.Do(http.MethodGet, "/login/oidc", "", "X-Forwarded-Proto", "https").Header
	if !strings.Contains(got.Get("Location"), "redirect_uri=https") || !strings.Contains(got.Get("Set-Cookie"), "HttpOnly; Secure") {
		t.Errorf("behind a proxy with TLS, the response has %v", got)
	}
	// Several tabs can log in at once, but unfinished logins do not pile up.
	var tabs []string
	for range 4 {
		tabs = append(tabs, f.begin(b, "/"))
	}
	for i, want := range []int{http.StatusForbidden, http.StatusSeeOther, http.StatusSeeOther, http.StatusSeeOther} {
		if got := b.Get(tabs[i]); got.Status != want {
			t.Errorf("tab %d gets %d: %s", i, got.Status, got.Text())
		}
	}
}

func (f ssoFixture) testRefusals(t *testing.T) {
	b, stranger := f.browser(false), f.browser(false)
	wantRefusal(t, b, b.Get(f.begin(stranger, "/")), "not begun in this browser")
	wantRefusal(t, b, b.Get(f.begin(b, "/")+"x"), "state is wrong")
	got := b.Get(f.begin(b, "/") + "&error=access_denied&error_description=<i>no</i>")
	if wantRefusal(t, b, got, "access_denied: <i>no</i>"); strings.Contains(got.Body, "<i>") {
		t.Error("the provider's text has become HTML")
	}

	callback := f.begin(b, "/")
	at, _ := url.Parse(f.base + callback)
	ticket := b.Client.Jar.Cookies(at)[0].String()
	if got := b.Get(callback); got.Status != http.StatusSeeOther {
		t.Errorf("the first use of the code gets: %s", got.Text())
	}
	thief := f.browser(false)
	wantRefusal(t, thief, thief.Do(http.MethodGet, callback, "", "Cookie", ticket), "already used")

	defer f.provider.Behave(ssotest.Behavior{})
	wrong := map[string]ssotest.Claims{"audience is": {"aud": "wiki"}, "issuer is": {"iss": "other"}, "expired": {"exp": 1}}
	for want, claims := range wrong {
		f.provider.Behave(ssotest.Behavior{AccessToken: claims})
		wantRefusal(t, stranger, stranger.Get(f.begin(stranger, "/")), want)
	}
}

func (f ssoFixture) testRedirects(t *testing.T) {
	b := f.browser(false)
	for next, want := range map[string]string{"/topics?q=a": "/topics?q=a", "https://other.example/": "/", "//other.example": "/",
		`/\other.example`: "/", "/../wiki": "/"} {
		if got := b.Get(f.begin(b, next) + "&next=/other").Header.Get("Location"); got != consoletest.Root+want {
			t.Errorf("next=%s leads to %q", next, got)
		}
	}
}

func (f ssoFixture) testSession(t *testing.T) {
	for _, name := range []string{"payments", "billing"} {
		if _, err := f.Admin.CreateTopic(t.Context(), 1, 1, nil, name); err != nil {
			t.Fatal(err)
		}
		rule := kadm.NewACLs().Allow("Group:" + name).Topics(name).ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe)
		if done, err := f.Admin.CreateACLs(t.Context(), rule); err != nil || done[0].Err != nil {
			t.Fatal(err, done)
		}
	}
	// These tokens are valid only through the listener's tolerance for clock skew, so they are renewed every second.
	inGroup := func(name string) ssotest.Behavior {
		return ssotest.Behavior{AccessToken: ssotest.Claims{"groups": []string{name}, "exp": time.Now().Unix()}}
	}
	f.provider.Behave(inGroup("payments"))
	b, leaving := f.browser(true), f.browser(true)
	b.Get("/login/oidc")
	b.Await("/", "User:alice sees [payments]")
	f.provider.Behave(inGroup("billing"))
	b.Await("/", "User:alice sees [billing]")
	if got := b.Get("/no-such-page"); !strings.Contains(got.Body, "Member of: billing<") {
		t.Errorf("the sidebar does not name the group of the renewed token: %s", got.Body)
	}

	leaving.Get("/login/oidc")
	at, _ := url.Parse(f.base + "/")
	cookie := leaving.Client.Jar.Cookies(at)[0].String()
	leaving.Do(http.MethodPost, "/logout", "", "Sec-Fetch-Site", "same-origin")
	if got := f.browser(false).Do(http.MethodGet, "/", "", "Cookie", cookie); got.Status != http.StatusSeeOther {
		t.Errorf("after the logout, the cookie gets: %s", got.Text())
	}

	f.provider.Behave(ssotest.Behavior{Status: http.StatusBadRequest, TokenResponse: ssotest.Claims{"error": "invalid_grant"}})
	b.Await("/", "Your session has ended, because its token could not be renewed")
}
