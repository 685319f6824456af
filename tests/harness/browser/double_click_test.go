//go:build rig

package browser_test

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/pages"
	"holdfast/tests/harness/browser"
)

// change is one use of a form that changes something.
type change struct {
	page   string            // page is the URL of the form or of its plan.
	link   string            // link, if set, selects a link on that page that leads to the plan.
	form   map[string]string // form holds the fields of a form that is posted to get the plan.
	fields map[string]string // fields holds what is typed before the double click.
	notice string
}

var newPassword = map[string]string{"password": "secret", "password-again": "secret"}

// changes must use every route that can change something. Later entries depend on earlier ones.
var changes = []change{
	{page: "/change/create-topic?plan&topic=orders&partitions=1", notice: "Topic orders was created"},
	{page: "/topics/orders/records/write", fields: map[string]string{"value": "first"}, notice: "partition 0, offset 0"},
	{page: "/topics/orders/records/0/0/again?plan", notice: "partition 0, offset 1"},
	{page: "/topics/orders/records/0/0/edit", form: map[string]string{"value": "edited"}, notice: "partition 0, offset 2"},
	{page: "/change/topic-settings?plan=set&topic=orders&key=retention.ms&value=30d", notice: "was changed"},
	{page: "/change/topic-settings?plan=default&topic=orders&key=retention.ms", notice: "was changed"},
	{page: "/change/add-partitions?plan&topic=orders&total=2", notice: "has 2 partitions"},
	{page: "/change/empty-topic?topic=orders", fields: map[string]string{"typed": "orders"}, notice: "was emptied"},
	{page: "/change/delete-topic?topic=orders", fields: map[string]string{"typed": "orders"}, notice: "Topic orders was deleted"},
	{page: "/deleted", link: "#deleted a[href*=undelete]", notice: "Topic orders is back"},
	{page: "/change/move-group?plan&name=shifted&to=shift&shift=1", notice: "The offsets were reset"},
	{page: "/change/delete-group?name=retired", notice: "Group retired was deleted"},
	{page: "/change/resend-letters?plan&name=workers&from=dlq.jobs", notice: "1 job was sent"},
	{page: "/change/register-schema", form: map[string]string{"subject": "pay-value", "schema": `"int"`}, notice: "is version 1"},
	{page: "/change/schema-level?plan&subject=pay-value&level=FULL", notice: "level is FULL"},
	{page: "/change/create-user?plan&user=ann", fields: newPassword, notice: "User ann was created"},
	{page: "/change/grant-role?plan&user=ann&role=producer&topics=orders", notice: "created"},
	{page: "/change/create-acl?plan&user=ann&permission=deny&operation=read&resource=topic&name=jobs", notice: "1 ACL was created"},
	{page: "/rules", link: "a[href*='permission=deny']", notice: "1 ACL was deleted"},
	{page: "/change/set-quota?plan&user=ann&quota=producer_byte_rate&limit=1MiB", notice: "was set"},
	{page: "/change/delete-quota?user=ann&quota=producer_byte_rate", notice: "was deleted"},
	{page: "/change/delete-user?user=ann", fields: map[string]string{"typed": "ann"}, notice: "User ann was deleted"},
	// This change ends the session between the two clicks.
	{page: "/change/user-password?user=root", fields: newPassword, notice: "The password of user root was changed"},
}

func TestDoubleClick_EachChangeIsMadeOnce_AndReportedAsMade(t *testing.T) {
	t.Parallel()
	var handlers handlerLog
	pageSets, untested := handlers.watch(pages.All())
	settings := []string{"offsets.topic.num.partitions=1", "super.users=User:admin;User:root"}
	c := consoletest.Start(t, consoletest.Options{Secure: true, Set: settings}, pageSets...)
	c.AddUser("root") // The password of admin is in the broker's settings, so its sessions outlast a change.
	addGroupsAndDeadLetter(t, c)
	proxy := startSlowProxy(t, c)
	p := browser.Open(t, proxy.url+"/change/create-topic")
	consoleLogIn(p, "root")

	for _, x := range changes {
		x.open(p, proxy.url)
		handlers.take()
		proxy.posts.Store(0)
		proxy.delaysNext.Store(true)
		p.ClickTwice("main form[method=post] button", func() {
			c.Await("the console has answered the first click", func() bool { return !proxy.delaysNext.Load() })
		})
		p.AwaitTrue("!window.isOld")
		ran, notice := handlers.take(), p.Text("#notice")
		if proxy.posts.Load() != 2 || len(ran) != 1 || !strings.Contains(notice, x.notice) {
			t.Fatalf("%s: %d submits ran the handlers %q, want 2 submits, one handler and the notice %q. The page says: %s",
				x.page, proxy.posts.Load(), ran, x.notice, p.Text("main"))
		}
		delete(untested, ran[0])
	}
	c.Await("the last change has ended the session", func() bool {
		p.Go(proxy.url + "/users")
		return p.Text("h1") == "Log in"
	})
	if len(untested) > 0 {
		t.Errorf("the routes %q were not tested, want an entry in changes for each", slices.Sorted(maps.Keys(untested)))
	}

	ends, err := c.Admin.ListEndOffsets(t.Context(), "orders", "jobs")
	c.Must(err)
	committed, err := c.Admin.FetchOffsets(t.Context(), "shifted")
	c.Must(err)
	got := []int64{ends["orders"][0].Offset, ends["jobs"][0].Offset, committed["jobs"][0].At}
	if want := []int64{3, 3, 1}; !slices.Equal(got, want) {
		t.Errorf("the ends of orders and jobs, and the shifted offset are %v, want %v", got, want)
	}
}

// open loads the page with the change's button, fills in its fields, and marks the page as old.
func (x change) open(p *browser.Page, base string) {
	fill := func(fields map[string]string) {
		for name, text := range fields {
			browser.Eval[bool](p, fmt.Sprintf(`(e => (e.value = %q, e.dispatchEvent(new Event("input", {bubbles: true}))))
				(document.querySelector("main [name=%s]"))`, text, name))
		}
	}
	p.Go(base + x.page)
	if x.link != "" {
		follow(p, x.link, "")
	}
	if x.form != nil {
		fill(x.form)
		follow(p, "main form button.primary", "")
	}
	fill(x.fields)
	browser.Eval[bool](p, "window.isOld = true")
}

// addGroupsAndDeadLetter creates the topic "jobs" with two records, three groups that read it, and one dead letter.
func addGroupsAndDeadLetter(t *testing.T, c *consoletest.Cluster) {
	_, err := c.Admin.CreateTopics(t.Context(), 1, 1, nil, "jobs", "dlq.jobs")
	c.Must(err)
	letter := &kgo.Record{Topic: "dlq.jobs", Value: []byte("job")}
	for name, value := range map[string]string{"group": "workers", "topic": "jobs", "partition": "0", "offset": "0"} {
		letter.Headers = append(letter.Headers, kgo.RecordHeader{Key: "__dlq.errors." + name, Value: []byte(value)})
	}
	records := []*kgo.Record{{Topic: "jobs", Value: []byte("job")}, {Topic: "jobs"}, letter}
	c.Must(c.Client.ProduceSync(t.Context(), records...).FirstErr())
	offsets := kadm.Offsets{}
	offsets.AddOffset("jobs", 0, 0, -1)
	for _, group := range []string{"shifted", "retired"} {
		c.Await("the group exists", func() bool { return c.Admin.CommitAllOffsets(t.Context(), group, offsets) == nil })
	}
	c.Await("the share group exists", func() bool {
		_, err := c.Admin.AlterShareGroupOffsets(t.Context(), "workers", offsets)
		return err == nil
	})
}

// handlerLog records which handlers have run for requests other than GET.
type handlerLog struct {
	mu  sync.Mutex
	ran []string
}

// watch returns the page sets with handlers that write to the log, and the patterns of all routes that can change something.
func (l *handlerLog) watch(pageSets []console.PageSet) (_ []console.PageSet, patterns map[string]bool) {
	patterns = map[string]bool{}
	for i, set := range pageSets {
		pageSets[i].Routes = maps.Clone(set.Routes)
		for pattern, handler := range set.Routes {
			if strings.HasPrefix(pattern, "GET ") {
				continue
			}
			patterns[pattern] = true
			pageSets[i].Routes[pattern] = func(r *console.Request) error {
				l.mu.Lock()
				l.ran = append(l.ran, pattern)
				l.mu.Unlock()
				return handler(r)
			}
		}
	}
	return pageSets, patterns
}

// take returns the log and empties it.
func (l *handlerLog) take() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	ran := l.ran
	l.ran = nil
	return ran
}

// slowProxy is a reverse proxy that can delay the response to a POST until the browser has stopped waiting for it.
type slowProxy struct {
	url        string
	posts      atomic.Int64
	delaysNext atomic.Bool // delaysNext is cleared when the response to delay has arrived.
}

func startSlowProxy(t *testing.T, c *consoletest.Cluster) *slowProxy {
	target, err := url.Parse(c.URL(0))
	c.Must(err)
	p := &slowProxy{}
	server := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Host = r.In.Host
		},
		ModifyResponse: func(response *http.Response) error {
			if response.Request.Method != http.MethodPost {
				return nil
			}
			p.posts.Add(1)
			ctx := response.Request.Context()
			if p.delaysNext.CompareAndSwap(true, false) {
				<-ctx.Done()
			}
			return ctx.Err()
		},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, err error) {
			http.Error(w, err.Error(), http.StatusBadGateway)
		},
	})
	t.Cleanup(func() {
		server.CloseClientConnections() // A delayed response or an event stream would block Close.
		server.Close()
	})
	p.url = server.URL
	return p
}
