//go:build rig

package browser_test

import (
	"fmt"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/console/recordpages"
	"holdfast/internal/console/txnpages"
	"holdfast/internal/console/userpages"
	"holdfast/tests/harness/browser"
)

// recordsCluster starts a cluster with the topic "orders", which has 60 records in 3 partitions.
func recordsCluster(t *testing.T, families ...console.PageSet) *consoletest.Cluster {
	t.Helper()
	c := consoletest.Start(t, consoletest.Options{Set: []string{"transaction.state.log.num.partitions=1"}}, families...)
	if _, err := c.Admin.CreateTopic(t.Context(), 3, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	var list []*kgo.Record
	for i := range 60 {
		list = append(list, &kgo.Record{Key: fmt.Append(nil, "order-", i), Value: fmt.Appendf(nil, `{"cents":%d}`, 100*i)})
	}
	putOrders(t, c.Client, list...)
	return c
}

func putOrders(t *testing.T, cl *kgo.Client, list ...*kgo.Record) {
	t.Helper()
	for _, r := range list {
		r.Topic = "orders"
	}
	if err := cl.ProduceSync(t.Context(), list...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func TestRecords_ANewcomerFindsOneByItsKey_AndWritesOne(t *testing.T) {
	c := recordsCluster(t, recordpages.Pages())
	p := browser.Open(t, c.URL(0)+"/topics/orders/records")
	p.Type("#key", "order-4"+browser.Enter)
	p.Await("#progress", "1 record. That is all")
	p.Click("#rows summary")
	p.Await("#rows pre", `"cents": 400`)
	p.ClickText("#rows a", "Open this record")
	p.Await("h2", "offset")
	browser.Open(t, p.URL()).Await("pre", `"cents": 400`) // The link must also work in another browser page.

	p.ClickText("a", "Records from here on")
	p.ClickText("a", "Write a record")
	p.Await("h2", "Write a record")
	p.Type("#key", "typed")
	p.Type("[name=value]", "one"+browser.Enter+"two")
	p.ClickText("button", "Write")
	p.Await("main", "The record was acknowledged")
	if got := browser.Eval[string](p, `document.querySelectorAll("pre")[1].textContent`); got != "one\ntwo" {
		t.Errorf("the value is %q", got)
	}
}

func TestRecords_ComeFirst_AndAreCopiedAndEdited(t *testing.T) {
	c := recordsCluster(t, recordpages.Pages())
	headers := []string{"\nfirst\r\nmixed\r", "\r\nCRLF\r\n", "\n\ufeff\u0085\x1b\uffff&amp; ", "\x00\xff", ""}
	record := &kgo.Record{Key: []byte("odd"), Value: []byte("one\r\ntwo")}
	for _, value := range headers {
		record.Headers = append(record.Headers, kgo.RecordHeader{Key: "h", Value: []byte(value)})
	}
	putOrders(t, c.Client, record)
	p := browser.Open(t, c.URL(0)+"/topics/orders/records?key=odd")
	p.Size(1440, 900)
	p.Await("#rows", "odd")
	if !browser.Eval[bool](p, `(e => e.scrollWidth <= e.clientWidth && e.offsetTop < 300)(document.querySelector(".rec-time"))`) {
		t.Error("the first record's time is cut off, or is not in the top third of the window")
	}
	p.Click("#rows summary")
	browser.Eval[bool](p, "navigator.clipboard.writeText = async text => { window.copied = text }, true")
	p.ClickText("#rows button", "Copy the value")
	p.AwaitTrue(`window.copied === "one\r\ntwo"`)

	follow(p, "#rows a", "Edit a copy")
	paste(p, "[name=value]", "one\nthree")
	follow(p, "button", "Show the plan")
	follow(p, "button", "Write the record")
	p.Await("#notice", "acknowledged")
	b, written := c.Browser(), fmt.Sprintf("/topics/orders/records/%d/%d/", record.Partition, record.Offset+1)
	if got := b.Get(written + "value").Body; got != "one\r\nthree" {
		t.Errorf("the value is %q", got)
	}
	for i, want := range headers {
		if got := b.Get(fmt.Sprint(written, "header-", i)).Body; got != want {
			t.Errorf("the header %q has become %q", want, got)
		}
	}
}

func TestRecords_ASearchIsStoppedAndContinued(t *testing.T) {
	pages := recordpages.WithTiming(recordpages.Timing{Stream: time.Hour})
	const route = "GET /topics/{topic}/records/scan"
	stream, released := pages.Routes[route], make(chan struct{})
	pages.Routes[route] = func(r *console.Request) error {
		select {
		case <-released:
			return stream(r)
		case <-r.Context().Done():
			return nil
		}
	}
	c := recordsCluster(t, pages)
	p := browser.Open(t, c.URL(0)+"/topics/orders/records?key=nowhere")
	p.Await("#progress", "Searching:")
	p.ClickText("button", "Stop")
	p.Await("#progress", "Paused:")
	close(released)
	p.ClickText("a", "Continue")
	p.Await("#progress", "That is all: 60 offsets searched")
	p.AwaitGone("[data-stop]")
}

func TestRecords_ATailRestsInAHiddenTab(t *testing.T) {
	pages := recordpages.Pages()
	const route = "GET /topics/{topic}/records/tail"
	stream, ended := pages.Routes[route], make(chan struct{}, 10)
	pages.Routes[route] = func(r *console.Request) error {
		defer func() { ended <- struct{}{} }()
		return stream(r)
	}
	c := recordsCluster(t, pages)
	p := browser.Open(t, c.URL(0)+"/topics/orders/records?live=1")
	hide := func(hidden bool) {
		browser.Eval[bool](p, fmt.Sprintf(`Object.defineProperty(document, "hidden", {value: %t, configurable: true}),
			document.dispatchEvent(new Event("visibilitychange"))`, hidden))
	}
	putOrders(t, c.Client, &kgo.Record{Key: []byte("before")})
	p.Await("#rows", "before")
	hide(true)
	c.Await("the stream has ended", func() bool { return len(ended) > 0 })
	putOrders(t, c.Client, &kgo.Record{Key: []byte("meanwhile")})
	hide(false)
	p.Await("#rows", "meanwhile")
	if rows := p.Count("#rows details"); rows != 2 {
		t.Errorf("two records make %d rows: %s", rows, p.Text("#rows"))
	}
}

func TestRecords_ATailThatBreaksSkipsNothingAfterAReload(t *testing.T) {
	c := recordsCluster(t, recordpages.Pages())
	target, err := url.Parse(c.URL(0))
	c.Must(err)
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }})
	t.Cleanup(func() {
		proxy.CloseClientConnections() // An open event stream would block Close.
		proxy.Close()
	})
	p := browser.Open(t, proxy.URL+"/topics/orders/records?live=1")
	putOrders(t, c.Client, &kgo.Record{Key: []byte("before")})
	p.Await("#progress", "1 shown")
	proxy.CloseClientConnections()
	p.Await(".rec-list .notice", "Click Continue")
	putOrders(t, c.Client, &kgo.Record{Key: []byte("meanwhile")})
	p.Go(p.URL())
	p.Await("#rows", "meanwhile")
	if rows := p.Count("#rows details"); rows != 1 {
		t.Errorf("after the reload the tail has %d rows, want 1: %s", rows, p.Text("#rows"))
	}
}

const recordsHostile = `"'></pre></textarea><img src=x onerror=alert(1)><script>alert(2)</script>` + "\u202e"

func recordsStayText(t *testing.T, p *browser.Page, selector string) {
	t.Helper()
	p.Await(selector, "<img src=x")
	if p.Count("main img, main script") > 0 || browser.Eval[bool](p, "document.documentElement.scrollWidth > innerWidth") {
		t.Errorf("%s: a text has become markup, or has made the page wider than the window", p.URL())
	}
}

func TestRecords_HostileOnesStayText_AlsoInALiveTail(t *testing.T) {
	const hostile = recordsHostile + "\n\ndata: {}\n\n" // Unescaped, this suffix would be a separate server-sent event.
	c := recordsCluster(t, recordpages.Pages(), txnpages.Pages())
	p := browser.Open(t, c.URL(0)+"/topics/orders/records")
	p.Size(390, 800)
	p.ClickText("button", "Live tail")
	p.Await("#progress", "Waiting for new records")

	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses...), kgo.TransactionalID(hostile), kgo.TransactionTimeout(10*time.Minute))
	if err == nil {
		t.Cleanup(cl.Close)
		err = cl.BeginTransaction()
	}
	if err != nil {
		t.Fatal(err)
	}
	long := []byte(hostile + strings.Repeat("W", 5000))
	putOrders(t, cl, &kgo.Record{Key: long, Value: long, Headers: []kgo.RecordHeader{{Key: string(long), Value: long}}})
	p.Await("#rows .badge", "open")
	p.Click("#rows summary")
	recordsStayText(t, p, "#rows table")
	p.ClickText("button", "Stop")
	putOrders(t, c.Client, &kgo.Record{Key: []byte("meanwhile")})
	record := browser.Eval[string](p, `document.querySelector("#rows a").href`)
	p.ClickText("a", "Continue")
	p.Await("#rows", "meanwhile")

	p.Go(record)
	recordsStayText(t, p, "pre")
	p.ClickText("dd a", "open")
	recordsStayText(t, p, "h2")
	p.Go(c.URL(0) + "/transactions")
	recordsStayText(t, p, "td")
}

func TestRules_HostileNamesStayText(t *testing.T) {
	c := consoletest.Start(t, consoletest.Options{Secure: true}, userpages.Pages())
	created, err := c.Admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:"+recordsHostile).AllowHosts().Groups(recordsHostile).
		Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral))
	if err != nil || created[0].Err != nil {
		t.Fatal(err, created)
	}
	p := browser.Open(t, c.URL(0)+"/users")
	p.Type("[name=user]", "admin")
	p.Type("[name=password]", consoletest.Password+browser.Enter)
	recordsStayText(t, p, "td")
	p.ClickText("td a", "<img")
	recordsStayText(t, p, ".toolbar")
	recordsStayText(t, p, "td .mono")
}
