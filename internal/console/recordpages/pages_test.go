package recordpages

import (
	"bufio"
	"encoding/json"
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console/consoletest"
	"holdfast/internal/ops/scan"
	"holdfast/tests/harness/sizetest"
)

// fixture is a test cluster and a browser without JavaScript.
type fixture struct {
	*consoletest.Cluster
	t *testing.T
	b *consoletest.Browser
}

// start starts a cluster whose console scans for the duration `first` before it sends a page. With 0 it scans
// exactly one step, however fast the machine is.
func start(t *testing.T, o consoletest.Options, first time.Duration) fixture {
	o.Set = append(o.Set, "transaction.state.log.num.partitions=1")
	c := consoletest.Start(t, o,
		WithTiming(Timing{First: first, Stream: time.Hour, PollInterval: 10 * time.Millisecond, TailMax: time.Hour}))
	return fixture{c, t, c.Browser()}
}

func (f fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f fixture) create(topic string, partitions int32) {
	f.t.Helper()
	_, err := f.Admin.CreateTopic(f.t.Context(), partitions, 1, nil, topic)
	f.must(err)
	f.Await("every partition has a leader", func() bool {
		t, err := scan.OpenTopic(f.t.Context(), f.Client, topic)
		if err != nil {
			return false
		}
		_, troubles := scan.Begin(f.t.Context(), t, scan.Start{Partitions: t.Partitions.Numbers()})
		return len(troubles) == 0
	})
}

func (f fixture) producer(opts ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(f.Addresses...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))...)
	f.must(err)
	f.t.Cleanup(cl.Close)
	return cl
}

func (f fixture) produce(cl *kgo.Client, records ...*kgo.Record) {
	f.t.Helper()
	f.must(cl.ProduceSync(f.t.Context(), records...).FirstErr())
}

// want checks a response's status and that it contains each text. A text prefixed with "!" must be absent.
func (f fixture) want(got consoletest.Response, status int, texts ...string) consoletest.Response {
	f.t.Helper()
	for _, text := range texts {
		if text, lacks := strings.CutPrefix(text, "!"); strings.Contains(got.Text(), text) == lacks {
			f.t.Errorf("%s: it is %t that it says %q:\n%.3000s", got.URL, lacks, text, got.Text())
		}
	}
	if got.Status != status {
		f.t.Errorf("%s: status %d, want %d:\n%.3000s", got.URL, got.Status, status, got.Text())
	}
	return got
}

func (f fixture) page(path string, texts ...string) consoletest.Response {
	f.t.Helper()
	return f.want(f.b.Get(path), http.StatusOK, texts...)
}

func found(pattern, body string) (list []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(body, -1) {
		list = append(list, html.UnescapeString(m[1]))
	}
	return list
}

const (
	keyPattern    = `class="rec-key"><bdi class="mono">([^<]*)<`
	nextPattern   = `rel="next" href="([^"]*)"`
	streamPattern = `data-stream="([^"]*)"`
)

type event struct{ Do, ID, HTML string }

// listen calls `take` for each event of a page's stream, until `take` returns false.
func (f fixture) listen(page consoletest.Response, take func(event) bool) {
	f.t.Helper()
	streams := found(streamPattern, page.Body)
	if len(streams) != 1 {
		f.t.Fatalf("%s has the streams %q", page.URL, streams)
	}
	got, err := f.b.Client.Get(f.b.Base + streams[0])
	f.must(err)
	defer func() { f.must(got.Body.Close()) }()
	lines := bufio.NewScanner(got.Body)
	lines.Buffer(nil, 8<<20)
	for lines.Scan() {
		if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok {
			var e event
			if f.must(json.Unmarshal([]byte(data), &e)); !take(e) {
				return
			}
		}
	}
	f.t.Fatalf("the stream has ended: %v", lines.Err())
}

func TestPages(t *testing.T) {
	t.Parallel()
	shared := start(t, consoletest.Options{}, time.Hour)
	for name, test := range map[string]func(fixture){"seek": seekAndFilter, "transactions": marksTransactions, "hostile": keepsTextText,
		"huge": boundsHugeRecords, "write": writesARecord, "tail": tails, "refusals": refusesWhatIsWrong} {
		t.Run(name, func(t *testing.T) { test(fixture{shared.Cluster, t, shared.b}) })
	}
}

func numbered(topic string, partitions, n int) (list []*kgo.Record) {
	for i := range n {
		list = append(list, &kgo.Record{Topic: topic, Partition: int32(i % partitions), Key: fmt.Append(nil, "k", i),
			Value: fmt.Appendf(nil, `{"n":%d}`, i), Timestamp: time.Date(2026, 1, 31, 12, 0, i, 0, time.UTC),
			Headers: []kgo.RecordHeader{{Key: "tens", Value: fmt.Append(nil, i/10, "x")}}})
	}
	return list
}

func seekAndFilter(f fixture) {
	f.create("orders", 3)
	f.page("/topics/orders/records", "No records")
	f.produce(f.producer(), numbered("orders", 3, 120)...)
	var keys, want []string
	for next := []string{"/topics/orders/records"}; len(next) > 0; {
		got := f.page(next[0])
		keys, next = append(keys, found(keyPattern, got.Body)...), found(nextPattern, got.Body)
	}
	for i := 119; i >= 0; i-- {
		want = append(want, fmt.Sprint("k", i))
	}
	if !slices.Equal(keys, want) {
		f.t.Errorf("page by page: %v", keys)
	}
	for query, want := range map[string]string{
		"key=k11": "k11", "key=k11&match=part&partition=2": "k119 k116 k113 k110 k11", "value=:7}": "k7",
		"header=tens:11x&partition=0&order=oldest": "k111 k114 k117", "partition=1&offset=38": "k115 k118",
		"time=2026-01-31+12:01:58": "k118 k119", "time=2027-01-01": "",
		"until=2026-01-31+12:00:02": "k1 k0", "time=2026-01-31+12:00:05&until=2026-01-31+12:00:07": "k5 k6",
	} {
		if got := strings.Join(found(keyPattern, f.page("/topics/orders/records?"+query).Body), " "); got != want {
			f.t.Errorf("%s: %q, want %q", query, got, want)
		}
	}
	f.page("/topics/orders/records?key=k", "No record matches", "120 offsets searched, to the end", "Search for keys that contain it")
	f.page("/topics/orders/records/2/3", "k11", `{ "n" : 11 }`, "tens 1x", "2026-01-31 12:00:11.000 UTC",
		"holdfast consume orders -p 2 -o 3:4")
	f.page("/topics/orders/records/2/3?view=hex", "7b 22 6e 22")
	f.produce(f.producer(), &kgo.Record{Topic: "orders", Key: []byte("escaped"), Value: []byte(`{"name": "M\u00fcller"}`)})
	if got := found(keyPattern, f.page("/topics/orders/records?value=M%C3%BCller").Body); !slices.Equal(got, []string{"escaped"}) {
		f.t.Errorf("the search for Müller finds %q", got)
	}
}

func marksTransactions(f fixture) {
	f.create("ledger", 1)
	one := func(cl *kgo.Client, key string) {
		f.produce(cl, &kgo.Record{Topic: "ledger", Key: []byte(key), Value: []byte("v")})
	}
	cl := f.producer(kgo.TransactionalID("ledger"))
	for _, key := range []string{"kept", "undone", "pending"} {
		f.must(cl.BeginTransaction())
		if one(cl, key); key != "pending" {
			f.must(cl.EndTransaction(f.t.Context(), key == "kept"))
		}
	}
	f.produce(f.producer(), &kgo.Record{Topic: "ledger", Key: []byte("erased")})
	f.page("/topics/ledger/records", "0 kept v", "2 undone aborted v", "4 pending open v",
		"5 erased tombstone held back null", "4 records.")
	f.page("/topics/ledger/records?committed=1", "kept", "1 record.")
	f.page("/topics/ledger/records/0/0", "Transaction committed")
	f.page("/topics/ledger/records/0/3", "the marker that aborts")
	f.page("/topics/ledger/records/0/4", "Transaction open")
	f.must(cl.EndTransaction(f.t.Context(), kgo.TryAbort))
	f.b.Await("/topics/ledger/records/0/4", "Transaction aborted")
}

const hostile = `"'></textarea></pre><img src=x onerror=alert(1)>{{.}}` + "\u202e"

func keepsTextText(f fixture) {
	f.create("odd", 1)
	quoted, err := json.Marshal(hostile)
	f.must(err)
	asJSON := strings.NewReplacer(`\u003c`, "<", `\u003e`, ">").Replace(fmt.Sprintf("{%s:%[1]s}", quoted))
	for _, text := range []string{hostile, asJSON, hostile + "\x00\xff"} {
		f.produce(f.producer(), &kgo.Record{Topic: "odd", Key: []byte(text), Value: []byte(text),
			Headers: []kgo.RecordHeader{{Key: text, Value: []byte(text)}}})
	}
	typed := url.QueryEscape(hostile)
	answers := []consoletest.Response{f.page("/topics/odd/records", "<img src=x", `\u202e`, "0x22273e"),
		f.page("/topics/odd/records/0/0"), f.page("/topics/odd/records/0/1"), f.page("/topics/odd/records/0/2?view=text", `\x00\xff`),
		f.page("/topics/odd/records/0/2?view=" + typed), f.b.Get("/topics/" + url.PathEscape(hostile) + "/records"),
		f.b.Get("/topics/odd/records/" + url.PathEscape(hostile) + "/0"),
		f.b.Post("/topics/odd/records/write", url.Values{"key": {hostile}, "value": {hostile},
			"headers": {hostile}, "partition": {hostile}})}
	for _, name := range append([]string{"cursor", "total"}, fields...) {
		answers = append(answers, f.b.Get("/topics/odd/records?"+name+"="+typed))
	}
	for _, got := range answers {
		if strings.Contains(got.Body, "<img src=x") ||
			got.Status >= http.StatusInternalServerError && strings.HasPrefix(got.URL.Path, "/topics/odd") {
			f.t.Errorf("%s: status %d, or markup in %s", got.URL, got.Status, got.Body)
		}
	}
	if strings.Contains(answers[0].Body, "\u202e") {
		f.t.Error("a record turns the direction of writing")
	}
	for _, link := range found(`href="([^"]*)">All records with this key`, answers[0].Body) {
		f.page(link, "1 record.")
	}
	got := f.b.Get("/topics/odd/records/0/2/value")
	if got.Body != hostile+"\x00\xff" || got.Header.Get("Content-Type") != "application/octet-stream" ||
		!strings.HasPrefix(got.Header.Get("Content-Disposition"), "attachment") {
		f.t.Errorf("the download is %v %q", got.Header, got.Body)
	}
}

func boundsHugeRecords(f fixture) {
	f.create("huge", 1)
	cl := f.producer(kgo.ProducerBatchMaxBytes(32<<20), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	deep := strings.Repeat("[", 5000) + strings.Repeat("1,", 500_000)
	f.produce(cl, &kgo.Record{Topic: "huge", Key: []byte(deep), Value: []byte(deep), Headers: make([]kgo.RecordHeader, 10_000)})
	if sizetest.Full() { // package scan tests the limit itself in every run
		f.produce(cl, &kgo.Record{Topic: "huge", Value: make([]byte, scan.UnpackedMax)})
		f.page("/topics/huge/records", "unpacks to more than 16 MiB", "consume huge -p 0 -o 1:2")
	}
	if got := f.page("/topics/huge/records", "And 9,984 more"); len(got.Body) > 32<<10 {
		f.t.Errorf("the list has %d bytes", len(got.Body))
	}
	if got := f.page("/topics/huge/records/0/0", "of 981.4 KiB"); len(got.Body) > 512<<10 {
		f.t.Errorf("the record's page has %d bytes", len(got.Body))
	}
	if got := f.b.Get("/topics/huge/records/0/0/value"); got.Body != deep {
		f.t.Errorf("the download has %d bytes", len(got.Body))
	}
}

func writesARecord(f fixture) {
	f.create("typed", 5)
	const path = "/topics/typed/records/write"
	f.page(path, "0 to 4")
	usual := &kgo.Record{Topic: "typed", Key: []byte("ann")}
	f.produce(f.Client, usual)
	got := f.want(f.b.Post(path, url.Values{"key": {"ann"}, "value": {"two\r\nlines"}, "headers": {"a:b:c\r\n\r\nd:"}}), http.StatusOK,
		fmt.Sprintf("acknowledged: partition %d, offset 1", usual.Partition), "a b:c Copy Download d empty")
	if value := f.b.Get(got.URL.Path + "/value").Body; value != "two\nlines" {
		f.t.Errorf("the value is %q", value)
	}
	f.want(f.b.Post(path, url.Values{"key": {"00 FF"}, "key-as": {"hex"}, "value": {""}, "value-as": {"tombstone"}, "partition": {"4"}}),
		http.StatusOK, "Partition 4", "tombstone", "00 ff")
	f.want(f.b.Post(path, url.Values{"value": {""}}), http.StatusOK, "Key null", "Value empty")
	for why, form := range map[string]url.Values{
		"is not JSON": {"value": {"{"}, "value-as": {"json"}}, "is not hex": {"value": {"f"}, "value-as": {"hex"}},
		"has no value": {"value": {"x"}, "value-as": {"tombstone"}}, "is not a header": {"value": {"x"}, "headers": {"x"}},
		"Partition 5": {"value": {"x"}, "partition": {"5"}}, "MESSAGE_TOO_LARGE": {"value": {strings.Repeat("x", 1100_000)}},
	} {
		if got := f.b.Post(path, form); got.Status != http.StatusUnprocessableEntity || !strings.Contains(got.Body, why) ||
			!strings.Contains(got.Body, "Nothing was written") || !strings.Contains(got.Body, "\n"+form.Get("value")+"</textarea>") {
			f.t.Errorf("%s: status %d, %.500s", why, got.Status, got.Text())
		}
	}
	f.page("/topics/typed/records", "4 records.")

	got = f.want(f.b.Post(path, url.Values{"value": {" x "}, "partition": {" 4 "}, "headers": {" source : web \r\n \r\nblank: "}}),
		http.StatusOK, "Partition 4", "blank empty")
	header, value := f.b.Get(got.URL.Path+"/header-0").Body, f.b.Get(got.URL.Path+"/value").Body
	if header != "web" || value != " x " || strings.Contains(got.Body, "rec-padded") {
		f.t.Errorf("the header is %q and the value %q, want only the header's name and value trimmed: %s", header, value, got.Text())
	}
	padded := &kgo.Record{Topic: "typed", Headers: []kgo.RecordHeader{{Key: "source ", Value: []byte(" web")}}}
	f.produce(f.Client, padded)
	page := f.page(fmt.Sprintf("/topics/typed/records/%d/%d", padded.Partition, padded.Offset))
	if marked := found(`rec-padded">([^<]*)<`, page.Body); !slices.Equal(marked, []string{"source ", " web"}) {
		f.t.Errorf("the page marks %q, want the header's name and value", marked)
	}
}

func tails(f fixture) {
	f.create("news", 2)
	cl := f.producer()
	f.produce(cl, &kgo.Record{Topic: "news", Key: []byte("k-old")})
	page := f.page("/topics/news/records?live=1&key=k&match=part", "Waiting for new records")
	f.produce(cl, append(numbered("news", 2, 70), &kgo.Record{Topic: "news", Key: []byte("other")})...)
	var keys, rest []string
	f.listen(page, func(e event) bool {
		keys, rest = append(keys, found(keyPattern, e.HTML)...), append(rest, found(`href="([^"]*)">Look through`, e.HTML)...)
		if strings.Contains(e.HTML, "71 new offsets") {
			f.produce(cl, &kgo.Record{Topic: "news", Key: []byte("k-last")})
		}
		return !slices.Contains(keys, "k-last")
	})
	if len(rest) != 1 {
		f.t.Fatalf("the links to what was skipped: %q", rest)
	}
	keys = append(keys, found(keyPattern, f.page(rest[0]).Body)...)
	if slices.Sort(keys); len(keys) != 71 || len(slices.Compact(keys)) != 71 || slices.Contains(keys, "k-old") {
		f.t.Errorf("shown or skipped: %v", keys)
	}
}

func refusesWhatIsWrong(f fixture) {
	f.create("few", 1)
	for path, why := range map[string]string{"?partition=1": "partitions 0 to 0", "?offset=-1": "not an offset", "?time=noon": "not a time",
		"?key=" + strings.Repeat("k", 513): "at most 512", "?time=-1h&until=-2h": "is not after the start time"} {
		f.want(f.b.Get("/topics/few/records"+path), http.StatusUnprocessableEntity, why, "Live tail")
	}
	f.want(f.b.Get("/topics/few/records?cursor=A"), http.StatusBadRequest, "search again")
	f.want(f.b.Get("/topics/few/records/0/0"), http.StatusNotFound, "the next one gets offset 0")
	f.want(f.b.Get("/topics/few/records/1/0"), http.StatusNotFound, "no partition")
	f.want(f.b.Get("/topics/none/records"), http.StatusNotFound)
	f.want(f.b.Post("/topics/none/records/write", url.Values{"value": {"x"}}), http.StatusUnprocessableEntity, "Nothing was written")
	f.want(f.b.Get("/topics/none/records"), http.StatusNotFound)
}

func TestALongSearch_ShowsProgress_Continues_AndNamesWhatIsDown(t *testing.T) {
	t.Parallel()
	f := start(t, consoletest.Options{Brokers: 3}, 0)
	f.create("long", 6)
	f.produce(f.producer(), numbered("long", 6, 36)...)
	page := f.page("/topics/long/records?value=3", "6 of 36 offsets, 1 found", "Stop")
	keys, next := found(keyPattern, page.Body), ""
	f.listen(page, func(e event) bool { // stops after one scan round
		keys = append(keys, found(keyPattern, e.HTML)...)
		if e.ID == "progress" {
			next = found(nextPattern, e.HTML)[0]
		}
		return next == ""
	})
	page = f.page(next, "18 of 36 offsets")
	keys = append(keys, found(keyPattern, page.Body)...)
	var last string
	f.listen(page, func(e event) bool {
		keys, last = append(keys, found(keyPattern, e.HTML)...), last+e.HTML
		return e.Do != "done"
	})
	if slices.Sort(keys); strings.Join(keys, " ") != "k13 k23 k3 k30 k31 k32 k33 k34 k35" ||
		!strings.Contains(last, "That is all: 36 offsets") {
		t.Errorf("%v, and in the end %s", keys, last)
	}

	page = f.page("/topics/long/records?key=nowhere&partition=0-5")
	f.Stop(2)
	parts := map[string]string{}
	f.listen(page, func(e event) bool {
		parts[e.ID] = e.HTML
		last = parts["missing"] + parts["progress"]
		return e.Do != "done"
	})
	if !strings.Contains(last, "cannot be read at present") || !strings.Contains(last, "Try to continue") {
		t.Errorf("a search whose broker dies ends with %s", last)
	}
	page, last = f.page("/topics/long/records?key=nowhere", "2 partitions cannot be read"), ""
	f.listen(page, func(e event) bool {
		last += e.HTML
		return e.Do != "done"
	})
	if !strings.Contains(last, "Search again") || strings.Contains(last, "No record matches") {
		t.Errorf("without a broker the search ends with %s", last)
	}
}

func TestTheFirstPage_HasTheNewestRecordsOrNamesWhatItLacks(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Brokers: 3}, WithTiming(Timing{Unfiltered: time.Hour, Stream: time.Hour}))
	f := fixture{c, t, c.Browser()}
	f.create("wide", 12)
	f.produce(f.producer(), numbered("wide", 12, 600)...)
	if keys := found(keyPattern, f.page("/topics/wide/records", "!may lack").Body); keys[0] != "k599" || keys[49] != "k550" {
		t.Errorf("the page has %v", keys)
	}
	// A search has time for only one partition in each round.
	f.page("/topics/wide/records?value=n", "may lack newer records of 11 partitions", "1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11")
	parts := map[string]string{}
	f.listen(f.page("/topics/wide/records?value=1", "!may lack"), func(e event) bool {
		parts[e.ID] = e.HTML
		return e.Do != "done"
	})
	if !strings.Contains(parts["missing"], "9, 10, 11") {
		t.Errorf("a page that several rounds have filled says %q", parts["missing"])
	}
	f.Stop(2)
	f.page("/topics/wide/records", "4 partitions cannot be read", "The others: ")
}

func TestRights_AreThoseOfTheUser(t *testing.T) {
	t.Parallel()
	f := start(t, consoletest.Options{Secure: true}, time.Hour)
	f.create("pay", 1)
	f.produce(f.Client, &kgo.Record{Topic: "pay", Value: []byte("salary")})
	for user, op := range map[string]kadm.ACLOperation{"reader": kadm.OpRead, "writer": kadm.OpWrite} {
		f.AddUser(user)
		_, err := f.Admin.CreateACLs(t.Context(), kadm.NewACLs().Allow("User:"+user).AllowHosts().Topics("pay").Operations(op).
			ResourcePatternType(kadm.ACLPatternLiteral))
		f.must(err)
	}
	f.AddUser("nobody")
	nobody, reader, writer, form := f.Login("nobody"), f.Login("reader"), f.Login("writer"), url.Values{"value": {"raise"}}
	cursor := scan.Cursor{{To: 1}}.String()
	for _, path := range []string{"", "?live=1", "?cursor=" + cursor, "/0/0", "/0/0/value"} {
		f.want(nobody.Get("/topics/pay/records"+path), http.StatusForbidden, "!salary")
		f.want(writer.Get("/topics/pay/records"+path), http.StatusForbidden, "!salary")
	}
	if got := writer.Get("/topics/pay/records/scan?cursor=" + cursor); strings.Contains(got.Body, "salary") ||
		!strings.Contains(got.Body, "lack the permission") {
		t.Errorf("the stream of somebody who may not read: %s", got.Body)
	}
	f.want(reader.Post("/topics/pay/records/write", form), http.StatusUnprocessableEntity, "Nothing was written", "You lack the permission")
	f.want(writer.Post("/topics/pay/records/write", form), http.StatusOK, "acknowledged: partition 0, offset 1")
	f.want(reader.Get("/topics/pay/records"), http.StatusOK, "salary", "2 records.")
}
