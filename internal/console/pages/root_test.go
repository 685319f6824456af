package pages_test

import (
	"bufio"
	"encoding/json"
	"html"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
	"holdfast/internal/ops/scan"
)

const (
	root    = consoletest.Root
	records = "/topics/orders/records"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func routes() (patterns []string) {
	for _, f := range pages.All() {
		patterns = slices.AppendSeq(patterns, maps.Keys(f.Routes))
	}
	return patterns
}

func TestRoot_CannotBeTheBeginningOfARoute(t *testing.T) {
	key, _ := config.BrokerKey("admin.console.path")
	for _, pattern := range append(routes(), "GET /assets/", "GET /enter", "GET /login", "POST /logout") {
		if first := strings.Split(pattern, "/")[1]; first != "{$}" {
			if _, err := key.Parse("/" + first); err == nil {
				t.Errorf("/%s is accepted: add it to adminSections in package config", first)
			}
		}
	}
}

// populatedCluster starts a cluster that has content for every console page.
func populatedCluster(t *testing.T) *consoletest.Cluster {
	c := consoletest.Start(t, consoletest.Options{Secure: true,
		Set: []string{consoletest.WithRoot, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"}}, pages.All()...)
	_, err := c.Admin.CreateTopics(t.Context(), 1, 1, nil, "orders", "gone")
	must(t, err)
	_, err = c.Admin.DeleteTopic(t.Context(), "gone")
	must(t, err)
	for range 2 {
		must(t, c.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Key: []byte("k"), Value: []byte(lookalike)}).FirstErr())
	}
	registerSchema(t, c, "orders-value", "")
	_, err = c.Admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:ann").AllowHosts().Topics("orders").Operations(kadm.OpRead).
		ResourcePatternType(kadm.ACLPatternLiteral))
	must(t, err)
	_, err = c.Admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("ann")}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1000}}}})
	must(t, err)
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, 1, -1)
	c.Await("the group exists", func() bool { return c.Admin.CommitAllOffsets(t.Context(), "readers", offsets) == nil })
	cl, err := kgo.NewClient(append(c.Client.Opts(), kgo.TransactionalID("open"))...)
	must(t, err)
	t.Cleanup(cl.Close)
	must(t, cl.BeginTransaction())
	must(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	return c
}

// lookalike is a record value that resembles a link, and must not be treated as one.
const lookalike = `<a href="/topics">`

// crawler follows the console's links, visiting a few URLs for every route.
type crawler struct {
	t      *testing.T
	b      *consoletest.Browser
	mux    *http.ServeMux
	seen   map[string]bool
	visits map[string]int // visit counts by route pattern
	// check, if not nil, gets the HTML of each page.
	check func(address, page string)
}

// attribute matches a URL in any HTML attribute, so that the test also notices new ways of linking.
var attribute = regexp.MustCompile(`\s([\w-]+)=["']?(/[^"'\s>]*)|\s(href|src|action)="([^"/#][^"]*)"`)

func (c *crawler) visit(address string) {
	q, err := http.NewRequest(http.MethodGet, strings.TrimPrefix(address, root), nil)
	must(c.t, err)
	_, pattern := c.mux.Handler(q)
	kind := pattern + strings.Join(slices.Sorted(maps.Keys(q.URL.Query())), "&")
	if pattern == "" {
		kind = q.URL.Path
	}
	if c.seen[address] || c.visits[kind] >= 3 {
		return
	}
	c.seen[address] = true
	c.visits[kind]++
	c.visits[pattern+" at all"]++
	if strings.HasSuffix(pattern, "/tail") || strings.HasSuffix(pattern, "/scan") {
		if c.visits[pattern+" at all"] == 1 { // only the first stream, since its continuation has no rows to send
			c.follow(address, c.rowsOf(address))
		}
		return
	}
	got := c.b.Get(address)
	switch kind := got.Header.Get("Content-Type"); {
	case got.Status >= http.StatusInternalServerError, got.Status != http.StatusOK && strings.Contains(address, "/assets/"):
		c.t.Errorf("%s: %d %s", address, got.Status, got.Text())
	case strings.HasPrefix(kind, "text/html"):
		c.follow(address, got.Body)
	case strings.HasPrefix(kind, "text/css") && strings.Contains(got.Body, "url("):
		c.t.Errorf("%s names an address", address)
	}
}

var tag = regexp.MustCompile(`<[^>]*>`)

func (c *crawler) follow(from, page string) {
	if c.check != nil {
		c.check(from, page)
	}
	for _, m := range attribute.FindAllStringSubmatch(strings.Join(tag.FindAllString(page, -1), ""), -1) {
		switch address := html.UnescapeString(m[2]); {
		case m[1] == "value": // a form field's value, such as "next", is not a link
		case !strings.HasPrefix(address, root+"/"), strings.HasPrefix(address, root+root):
			c.t.Errorf("%s has%s", from, m[0])
		default:
			c.visit(address)
		}
	}
}

// rowsOf returns the HTML of an event stream up to its first progress update.
func (c *crawler) rowsOf(address string) (page string) {
	got, err := c.b.Client.Get(c.b.Base + address)
	must(c.t, err)
	defer got.Body.Close()
	for lines := bufio.NewScanner(got.Body); lines.Scan(); {
		var event struct{ Do, HTML string }
		if data, is := strings.CutPrefix(lines.Text(), "data: "); is {
			must(c.t, json.Unmarshal([]byte(data), &event))
		}
		if page += event.HTML; event.Do == "replace" {
			break
		}
	}
	if !strings.Contains(page, "Open this record") {
		c.t.Errorf("%s has sent no rows: %s", address, page)
	}
	return page
}

func newCrawler(t *testing.T, b *consoletest.Browser) *crawler {
	crawl := &crawler{t: t, b: b, mux: http.NewServeMux(), seen: map[string]bool{}, visits: map[string]int{}}
	for _, pattern := range routes() {
		crawl.mux.Handle(pattern, http.NotFoundHandler())
	}
	return crawl
}

// visitAll visits every route of a populatedCluster.
func (c *crawler) visitAll() {
	c.follow("the overview", c.b.Await(root+"/", "topic-deleted").Body)
	search, tail := "/scan?cursor="+scan.Cursor{{To: 2}}.String(), "?live=1&cursor="+scan.Cursor{{}}.String()
	for _, unlinked := range []string{"/nothing", "/rules/refused", records + search, records + tail,
		records + "/0/0", "/change/create-topic?plan&topic=new", "/change/move-group?name=readers&plan&to=start",
		"/change/resend-letters?name=readers"} {
		c.visit(root + unlinked)
	}
	for _, pattern := range routes() {
		if strings.HasPrefix(pattern, "GET ") && c.visits[pattern+" at all"] == 0 {
			c.t.Errorf("no link leads to %s", pattern)
		}
	}
}

func TestRoot_NoAddressEscapes(t *testing.T) {
	t.Parallel()
	c := populatedCluster(t)
	for name, strips := range map[string]bool{"stripped": true, "passed on": false} {
		t.Run(name, func(t *testing.T) {
			b := c.Browser()
			b.Base = c.Proxy(strips)
			crawl := newCrawler(t, b)
			form := b.Get(root + "/topics?q=ord")
			crawl.follow("the login", form.Body)
			got := b.Post(root+"/login", url.Values{"user": {"admin"}, "password": {consoletest.Password},
				"next": {form.URL.Query().Get("next")}})
			if got.URL.RequestURI() != root+"/topics?q=ord" || !strings.Contains(got.Text(), "orders") {
				t.Fatalf("after the login, at %s: %s", got.URL, got.Text())
			}
			crawl.visitAll()
			written := b.Post(root+records+"/write", url.Values{"value": {lookalike}})
			if !strings.Contains(written.Text(), "was acknowledged") || !strings.Contains(written.Text(), lookalike) {
				t.Errorf("the notice is lost, or the record has changed: %s", written.Text())
			}
			if got := b.Post(root+"/logout", nil); got.URL.Path != root+"/login" {
				t.Errorf("after the logout, at %s", got.URL)
			}
		})
	}
}

func TestRoot_NoRequestLeadsElsewhere(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Secure: true, Set: []string{consoletest.WithRoot}}, pages.All()...)
	b := c.Login("admin")
	if got := b.Get("/topics?q=x"); got.URL.RequestURI() != root+"/topics?q=x" || got.Status != http.StatusOK {
		t.Errorf("an address without the path leads to %s: %s", got.URL, got.Text())
	}
	if got := b.Get(root + "/metrics"); got.Status != http.StatusNotFound || b.Get("/livez").Status != http.StatusOK {
		t.Errorf("the routes of the admin listener have moved: %d", got.Status)
	}
	b.Client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	leads := func(got consoletest.Response, want string) {
		t.Helper()
		if to := got.Header.Get("Location"); to != root+want {
			t.Errorf("%s leads to %q, want %q", got.URL, to, root+want)
		}
	}
	for _, next := range []string{"//a.example", "https://a.example", `/\a.example`, "/../..", "/%2e%2E/x", "/.. ", "/\t/a.example", "x"} {
		leads(b.Get(root+"/login?next="+url.QueryEscape(next)), "/")
		leads(b.Post(root+"/login", url.Values{"user": {"admin"}, "password": {consoletest.Password}, "next": {next}}), "/")
	}
	for path, want := range map[string]string{"": "/", "//a.example": "/a.example", "/../../x": "/x", "/assets": "/assets/"} {
		leads(b.Get(root+path), want)
	}
	leads(b.Do(http.MethodGet, "/topics", "", "X-Forwarded-Prefix", "//a.example"), "/login?next=%2Ftopics")
	if got := b.Do(http.MethodPost, root+"/logout", "", "Origin", "http://a.example"); got.Status != http.StatusForbidden {
		t.Errorf("another origin gets %d", got.Status)
	}
}

func TestRoot_ALinkIsStillNeeded_AndItsCookieStaysBelow(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Set: []string{consoletest.WithRoot, "admin.console=auto"}}, pages.All()...)
	for _, strips := range []bool{true, false} {
		b := c.Browser()
		b.Base = c.Proxy(strips)
		for _, path := range []string{"/", "/topics", "/enter", "/enter/../topics", root + "/topics"} {
			if got := b.Get(root + path); got.Status != http.StatusForbidden {
				t.Errorf("without a link, %s gets %d", path, got.Status)
			}
		}
		if got := b.Get(c.Link()); got.Status != http.StatusOK || got.URL.Path != root+"/" {
			t.Errorf("the link leads to %s: %s", got.URL, got.Text())
		}
		other, err := url.Parse(b.Base + root + "-not/")
		must(t, err)
		if cookies := b.Client.Jar.Cookies(other); len(cookies) > 0 {
			t.Errorf("another tool on the host gets %v", cookies)
		}
	}
}
