//go:build rig

package browser_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
	"holdfast/tests/harness/browser"
)

// The proxy fails the test if the browser requests anything outside the console's path.
func TestProxy_TheConsoleUnderAPath(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Secure: true, Set: []string{consoletest.WithRoot}}, pages.All()...)
	const topic = "orders"
	base := c.Proxy(true) + consoletest.Root
	p := browser.Open(t, base+"/change/create-topic")
	consoleLogIn(p, "admin")
	p.Type("input[name=topic]", topic+browser.Enter)
	p.ClickText("button", "Create the topic")
	p.Await("#notice", "was created")
	p.ClickText(".tabs a", "Records")
	p.ClickText("button", "Live tail")
	p.Await("#progress", "Waiting for new records")
	if err := c.Client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("live")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	p.Click("#rows summary")
	p.ClickText("#rows a", "Open this record")
	p.Await("h2", "offset 0")
	link := browser.Eval[string](p, `location.origin + document.querySelector("[data-copy-link]").dataset.copyLink`)
	if link != p.URL() {
		t.Errorf("the link to copy is %s, at %s", link, p.URL())
	}
	p.ClickText(".sidebar a", "Topics")
	p.Type("input[name=q]", "none")
	p.Await("main", "No topic matches")
	p.ClickText("button", "Log out")
	p.Await("h1", "Log in")
	if !strings.HasPrefix(p.URL(), base+"/login") {
		t.Errorf("after the logout, at %s", p.URL())
	}
}
