//go:build rig

package browser_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"holdfast/tests/harness/browser"
)

func TestMain(m *testing.M) { os.Exit(browser.Main(m)) }

// servePage serves html at / and returns the URL. A non-empty policy is sent as Content-Security-Policy.
func servePage(t *testing.T, policy, html string) string {
	mux := http.NewServeMux()
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) {
		if policy != "" {
			w.Header().Set("Content-Security-Policy", policy)
		}
		if _, err := fmt.Fprint(w, "<!doctype html>", html); err != nil {
			t.Log(err)
		}
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s.URL
}

// spy records the errors that the browser harness reports, instead of failing the test.
type spy struct {
	testing.TB
	errors []string
}

func (s *spy) Errorf(format string, args ...any) {
	s.errors = append(s.errors, fmt.Sprintf(format, args...))
}

func TestHarness_FailsATestForEachFault(t *testing.T) {
	other := servePage(t, "", "")
	s := &spy{}
	t.Run("pages", func(t *testing.T) {
		s.TB = t
		p := browser.Open(s, servePage(t, "default-src 'none'", `<p style="color: red">text</p>`))
		p.Go(servePage(t, "", `<script>nothing()</script><script>console.error("said"); alert("hello"); Promise.reject("broken")</script>
			<script src="/gone.js"></script><iframe src="`+other+`"></iframe>`))
	})
	for _, want := range []string{"Content Security Policy", "nothing is not defined", `console.error "said"`, "dialog: hello", "broken",
		"gone.js has status 404", "request to another host: " + other} {
		if !strings.Contains(strings.Join(s.errors, "\n"), want) {
			t.Errorf("%q is not among %q", want, s.errors)
		}
	}
}

func TestHarness_ActsAsAPerson(t *testing.T) {
	p := browser.Open(t, servePage(t, "", `<form><input name="q" value="old"><button>Find</button></form>
		<p hidden>unseen</p><p id="got"></p>
		<script>got.textContent = location.search + " " + matchMedia("(prefers-color-scheme: dark)").matches</script>`))
	p.Dark()
	p.Type("input", "new")
	p.ClickText("button", "Find")
	p.Await("#got", "?q=new true")
	if text := p.Text("p"); text != "?q=new true" || p.Count("p") != 2 || !strings.HasSuffix(p.URL(), "/?q=new") {
		t.Errorf("%s shows %q", p.URL(), text)
	}
	browser.Eval[bool](p, "setTimeout(() => { throw 'on purpose' }), true")
	p.Expect("on purpose")
}
