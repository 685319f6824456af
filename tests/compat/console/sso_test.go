//go:build rig

package console_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"holdfast/tests/harness/browser"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/stores"
)

// ssoSite is a broker whose console is behind a proxy with a path, and `oidc-provider` from npm. The provider's
// host is localhost and the console's is 127.0.0.1, so that the browser treats them as two sites.
type ssoSite struct {
	t            *testing.T
	base, issuer string // base is the console's URL at the proxy.
	provider     *rig.Process
	broker       *rig.Process
}

const ssoSecret = "the secret of the console"

func startSSOSite(t *testing.T) *ssoSite {
	address, admin, port, dir := freeAddress(t), freeAddress(t), fmt.Sprint(rig.FreePort(t)), rig.TempDir(t)
	s := &ssoSite{t: t, base: startProxy(t, admin) + "/holdfast/", issuer: "http://localhost:" + port}
	script, err := os.ReadFile(filepath.Join(rig.Root(), "tests", "compat", "console", "testdata", "provider.mjs"))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "provider.mjs"), script, 0o600))
	must(t, os.Symlink(stores.NodePackage(t, "oidc-provider", "9.13.3"), filepath.Join(dir, "node_modules")))
	s.provider = run(t, "127.0.0.1:"+port, "node", filepath.Join(dir, "provider.mjs"), port, s.base+"login/oidc/callback", ssoSecret)

	must(t, os.WriteFile(filepath.Join(dir, "client-secret"), []byte(ssoSecret+"\n"), 0o600))
	args := []string{"server", "--data-dir", "data"}
	for _, setting := range []string{"node.id=1", "listeners=SASL_PLAINTEXT://" + address, "admin.listen=" + admin,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin",
		"sasl.enabled.mechanisms=PLAIN,OAUTHBEARER", "sasl.plain.without.encryption=true",
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=PlainLoginModule required user_admin="` + rig.Password + `";`,
		"sasl.oauthbearer.expected.issuer=" + s.issuer, "sasl.oauthbearer.jwks.endpoint.url=" + s.issuer + "/jwks",
		"sasl.oauthbearer.expected.audience=kafka", "sasl.oauthbearer.groups.claim.name=groups",
		"admin.console.path=/holdfast", "admin.console.oidc.client.id=holdfast-console",
		"admin.console.oidc.client.secret.file=" + filepath.Join(dir, "client-secret"),
		"admin.console.oidc.parameters=resource=urn:kafka,prompt=consent",
	} {
		args = append(args, "--set", setting)
	}
	s.broker = run(t, address, rig.Binary(t), args...)
	client := rig.NewClient(t, address, kgo.SASL(plain.Auth{User: "admin", Pass: rig.Password}.AsMechanism()))
	for _, team := range []string{"payments", "billing"} {
		rig.CreateTopics(t, client, rig.Topic{Name: team + "-events", Partitions: 1})
		must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: team + "-events", Value: []byte("a record of " + team)}).FirstErr())
		done, err := kadm.NewClient(client).CreateACLs(t.Context(), kadm.NewACLs().Allow("Group:"+team).Topics(team+"-").
			ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead))
		must(t, err)
		must(t, done[0].Err)
	}
	return s
}

// startProxy starts a reverse proxy that passes /holdfast/ on to the admin listener, and returns the proxy's URL. A
// request for any other path fails the test.
func startProxy(t *testing.T, admin string) string {
	mux := http.NewServeMux()
	mux.Handle("/holdfast/", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(&url.URL{Scheme: "http", Host: admin})
		r.SetXForwarded()
		r.Out.Host = r.In.Host
	}})
	mux.HandleFunc("/favicon.ico", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("/", func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s is outside of the path", r.URL) })
	proxy := httptest.NewServer(mux)
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// control changes the provider, and returns one line for each access token that the provider has issued.
func (s *ssoSite) control(path string) string {
	response, err := http.Post(s.issuer+"/rig/"+path, "", nil)
	must(s.t, err)
	defer response.Body.Close()
	issued, err := io.ReadAll(response.Body)
	must(s.t, err)
	return string(issued)
}

// logIn opens a console page in a new browser, and fills in the provider's forms.
func (s *ssoSite) logIn(user, path string) *browser.Page {
	p := browser.Open(s.t, s.base+path)
	p.Trust(s.issuer)
	p.Click("#sso")
	p.Type("input[name=login]", user)
	p.Type("input[name=password]", "any"+browser.Enter)
	p.ClickText("button", "Continue")
	p.Await("#user", user)
	return p
}

// reloadUntil loads a console page again and again, until the page contains `text`.
func (s *ssoSite) reloadUntil(p *browser.Page, path, text string) {
	s.t.Helper()
	s.pollPage(p, path, text, "follow")
}

// pollPage is like reloadUntil. `redirect` is the option of JavaScript's fetch: "manual" ignores every redirect.
func (s *ssoSite) pollPage(p *browser.Page, path, text, redirect string) {
	s.t.Helper()
	fetch := fmt.Sprintf("fetch(%q, {redirect: %q}).then(r => r.text())", s.base+path, redirect)
	for began := time.Now(); time.Since(began) < rig.Limit(2*time.Minute); time.Sleep(500 * time.Millisecond) {
		if page := browser.Eval[string](p, fetch); strings.Contains(page, text) {
			p.Go(s.base + path)
			return
		}
	}
	s.t.Fatalf("%s never says %q. The broker's log ends with:\n%s", path, text, s.broker.Tail(3000))
}

// wantRightsOf checks that the user may read the topic of `team`, and may neither write it nor see that of `other`.
func (s *ssoSite) wantRightsOf(p *browser.Page, team, other string) {
	s.reloadUntil(p, "topics", team+"-events")
	if text := p.Text("main"); strings.Contains(text, other) {
		s.t.Errorf("a member of %s sees: %s", team, text)
	}
	p.Go(s.base + "topics/" + team + "-events/records/0/0")
	p.Await("main", "a record of "+team)
	p.Go(s.base + "topics/" + other + "-events/records/0/0")
	p.Await("h1", "You lack the permission")
	p.Go(s.base + "topics/" + team + "-events/records/write")
	p.Type("[name=value]", "a record of a reader")
	p.ClickText("button", "Write")
	p.Await("main", "You lack the permission")
}

func TestConsoleSingleSignOn(t *testing.T) {
	began, s := time.Now(), startSSOSite(t)
	s.control("groups?user=alice&group=payments")
	p := s.logIn("alice", "topics?q=events")
	if p.URL() != s.base+"topics?q=events" {
		t.Errorf("the login has led to %s", p.URL())
	}
	s.wantRightsOf(p, "payments", "billing")
	t.Log("first login: alice has exactly the rights of Group:payments")

	s.control("groups?user=alice&group=billing")
	s.wantRightsOf(p, "billing", "payments")
	t.Log("renewal: alice has exactly the rights of Group:billing")

	s.control("rotate")
	s.control("groups?user=alice&group=payments")
	s.wantRightsOf(p, "payments", "billing")
	if issued := s.control("issued"); strings.Count(issued, "authorization_code") != 1 || !strings.Contains(issued, "refresh_token key-2") {
		t.Errorf("the provider has issued:\n%s", issued)
	}
	bob := s.logIn("bob", "topics")
	if text := bob.Text("main"); strings.Contains(text, "-events") {
		t.Errorf("bob is in no group, and sees: %s", text)
	}
	t.Log("rotated key: alice's session goes on, and bob logs in")

	p.ClickText("button", "Log out")
	p.Await("h1", "Log in")
	p.Go(s.base + "topics")
	p.Await("h1", "Log in")
	s.control("disable?user=bob")
	s.reloadUntil(bob, "topics", "Your session has ended")
	t.Log("alice has logged out, and the disabled bob reads: ", bob.Text(".notice"))

	issued := strings.Count(s.control("issued"), "\n") + 1
	s.provider.Kill()
	// The console still redirects to the dead provider for a few seconds, until it reads the provider's metadata again.
	s.pollPage(p, "login/oidc", "cannot reach the identity provider", "manual")
	p.Type("input[name=user]", "admin")
	p.Type("input[name=password]", rig.Password+browser.Enter)
	p.Await("#user", "admin")
	t.Log("while the provider is down, admin logs in with a password")
	if log := s.broker.Tail(1 << 20); strings.Contains(log, ssoSecret) || strings.Contains(log, "eyJ") {
		t.Errorf("the broker has logged the client secret or a token:\n%s", log)
	}
	rig.Record(t, rig.Result{Rounds: issued, Seconds: time.Since(began).Seconds(),
		What: "single sign-on in Chromium with oidc-provider: login, renewal, a rotated key, a group's rights, logout"})
}
