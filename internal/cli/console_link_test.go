package cli_test

import (
	"net/http"
	"strings"
	"testing"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/brokertest"
)

func TestConsole_OpensOnlyByThePrintedLink(t *testing.T) {
	p := startCluster(t, brokertest.LoopbackOptions{Set: []string{"admin.console=auto"}, Node: consoletest.Serve(pages.All()...)})
	b := consoletest.NewBrowser(p.Loopback)
	if got := b.Get("/topics"); got.URL.Path != "/login" || !strings.Contains(got.Text(), "Run holdfast console") {
		t.Errorf("without a link: %s", got.Text())
	}
	if got := b.Get(report.ConsoleLinkRoute.Path); got.Status != http.StatusNotFound {
		t.Errorf("the admin listener hands out links: %s", got.Body)
	}
	r := p.run("console")
	path, found := strings.CutPrefix(strings.TrimSpace(r.out), b.Base)
	if !found {
		t.Fatalf("%s%s", r.out, r.err)
	}
	b.Get(path)
	if got := b.Get("/topics"); got.URL.Path != "/topics" || got.Status != http.StatusOK {
		t.Errorf("after the link: %s", got.Text())
	}
	for flags, want := range map[string]string{"--url https://a.example/": "https://a.example/enter?key=",
		"--url https://a.example/kafka": "admin.console.path=/kafka", "--url https://a.example/?b": "expected http://",
		"--url a.example": "expected http://", "--broker 7": "member 7"} {
		if r := p.run("console " + flags); !strings.Contains(r.out+r.err, want) {
			t.Errorf("%s: %s%s", flags, r.out, r.err)
		}
	}
}

// A certificate has the name in admin.listen, and seldom the address to which it resolves.
func TestConsole_LinkHasTheNameInAdminListen(t *testing.T) {
	p := startCluster(t, brokertest.LoopbackOptions{Set: []string{"admin.listen=localhost:0"}, Node: consoletest.Serve(pages.All()...)})
	port := p.URL(0)[strings.LastIndex(p.URL(0), ":"):]
	p.run("console").want(t, 0, "http://localhost"+port+"/")
}

func TestConsole_LinkUnderAPath(t *testing.T) {
	o := brokertest.LoopbackOptions{Set: []string{"admin.console=auto", "admin.console.path=/holdfast"}}
	o.Node = consoletest.Serve(pages.All()...)
	p := startCluster(t, o)
	const link = "https://a.example/holdfast/enter?key="
	for flags, want := range map[string]string{"": p.URL(0) + "/holdfast/enter?key=", " --url https://a.example": link,
		" --url https://a.example/holdfast": link, " --url https://a.example/holdfast/": link,
		" --url https://a.example/kafka/": "serves its console under /holdfast/"} {
		if r := p.run("console" + flags); !strings.Contains(r.out+r.err, want) {
			t.Errorf("%s: %s%s", flags, r.out, r.err)
		}
	}
}
