//go:build rig

package browser_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"holdfast/internal/console"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
	"holdfast/tests/harness/browser"
)

func consoleLogIn(p *browser.Page, user string) {
	p.Type("input[name=user]", user)
	p.Type("input[name=password]", consoletest.Password)
	p.Click("button.primary")
	p.Await("#user", user)
}

func TestConsole_BrokersDieWhileThePageIsOpen(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Brokers: 3}, pages.All()...)
	if _, err := c.Admin.CreateTopic(t.Context(), 3, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	p := browser.Open(t, c.URL(0))
	p.Await("#health", "Healthy")
	p.Await("#to-stop", "1 without stopping writes")
	p.AwaitTrue(`document.querySelectorAll("[data-plot] canvas").length === 3`)

	c.Stop(2)
	p.Await("#health", "Not healthy")
	p.Await(".ov-verdict", "roker 3")

	c.Stop(1)
	groups := browser.Open(t, c.URL(0)+"/groups")
	wantText(t, groups, "#groups", "The groups cannot be listed", "!No groups yet")

	c.Stop(0)
	p.Await("#stale", "This broker does not answer")
	p.Await("#pulse", "Stale")
	if !browser.Eval[bool](p, `document.querySelector("#stale").checkVisibility() && document.querySelector("#health") !== null`) {
		t.Error("the sign is hidden, or the page has lost what it showed")
	}
}

func TestConsole_AUserWithoutRights(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Secure: true}, pages.All()...)
	c.AddUser("alice")
	if _, err := c.Admin.CreateTopic(t.Context(), 1, 1, nil, "salaries"); err != nil {
		t.Fatal(err)
	}
	p := browser.Open(t, c.URL(0)+"/topics/salaries") // Open a deep link, as if another user had shared it.
	consoleLogIn(p, "alice")
	p.Await("h1", "You lack the permission")
	p.Press("1")
	p.Await("h1", "Topics")
	if text := p.Text("main"); strings.Contains(text, "salaries") || browser.Eval[string](p, "document.cookie") != "" {
		t.Errorf("a script can read the session, or the page says: %s", text)
	}

	p.ClickText("button", "Log out")
	p.Await("h1", "Log in")
	p.Go(c.URL(0) + "/topics")
	consoleLogIn(p, "admin")
	p.Await("main", "salaries")
}

// A different port is a different origin but the same site, so the browser sends the session cookie. The console
// must still reject the cross-origin POST.
func TestConsole_AnotherOrigin(t *testing.T) {
	t.Parallel()
	var changes atomic.Int64
	change := console.PageSet{Routes: map[string]func(*console.Request) error{"POST /probe": func(r *console.Request) error {
		changes.Add(1)
		return r.Redirect("/", "changed")
	}}}
	c := consoletest.Start(t, consoletest.Options{Secure: true}, append(pages.All(), change)...)
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		// A failed write shows up as a missing page element.
		_, _ = fmt.Fprintf(w, `<!doctype html><link rel="icon" href="/"><a href="%[1]s/topics">link</a>`+
			`<form method="post" action="%[1]s/probe"><button>send</button></form>`, c.URL(0))
	}))
	defer other.Close()
	p := browser.Open(t, c.URL(0))
	consoleLogIn(p, "admin")
	p.Trust(other.URL)

	p.Go(other.URL)
	p.Click("button")
	p.Await("body", "Requests from other origins are refused")
	if changes.Load() != 0 {
		t.Error("another origin has made a change")
	}
	p.Go(other.URL)
	p.Click("a")
	p.Await("#user", "admin")
	const post = `(() => { const q = new XMLHttpRequest(); q.open("POST", "/probe", false); q.send(); return q.status })()`
	if status := browser.Eval[int](p, post); status != 200 || changes.Load() != 1 {
		t.Errorf("the console's own origin gets %d, and has made %d changes", status, changes.Load())
	}
}

func TestConsole_KeyboardAndPhone(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{}, pages.All()...)
	if _, err := c.Admin.CreateTopics(t.Context(), 1, 1, nil, "orders", strings.Repeat("long", 60)); err != nil {
		t.Fatal(err)
	}
	p := browser.Open(t, c.URL(0))
	p.Size(375, 700)
	for path, text := range map[string]string{"/": "Can lose", "/topics": "longlong"} {
		p.Go(c.URL(0) + path)
		p.AwaitTrue(fmt.Sprintf(`document.body.textContent.toLowerCase().includes(%q)`, strings.ToLower(text)))
		if width := browser.Eval[int](p, "document.documentElement.scrollWidth"); width > 375 {
			t.Errorf("%s is %d pixels wide on a phone", path, width)
		}
	}
	p.Go(c.URL(0) + "/topics")
	p.Press("/")
	// The browser driver types the "/" even though the page has handled the key, so clear the field.
	p.AwaitTrue(`document.activeElement.name === "q" && (document.activeElement.value = "") === ""`)
	p.Press("ord")
	p.AwaitTrue(`location.search === "?q=ord" && !document.body.textContent.includes("longlong")`)
	browser.Eval[bool](p, "document.activeElement.blur(), true")
	p.Press("j" + browser.Enter)
	p.Await("h1", "orders")
}

// All records are written before the page is opened, so a chart that only started with the visit would show zeros.
func TestConsole_PlotsShowWhatCameBefore(t *testing.T) {
	t.Parallel()
	c := recordsCluster(t, pages.All()...)
	p := browser.Open(t, c.URL(0))
	for _, plot := range []string{"bytes", "records", "latency"} {
		p.AwaitTrue(fmt.Sprintf(`JSON.parse(document.getElementById("lines-%s").dataset.points)[1].some(v => v > 0)`, plot))
		p.AwaitTrue(fmt.Sprintf(`document.querySelector("[data-plot=lines-%s] canvas")`, plot))
	}
}
