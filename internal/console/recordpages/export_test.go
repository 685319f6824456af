package recordpages

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/console"
	"holdfast/internal/console/consoletest"
	"holdfast/internal/ops"
	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/recordjson"
	"holdfast/internal/ops/scan"
	"holdfast/internal/platform/clock"
)

// exportedLine holds the keys of a record's line and of the trailer.
type exportedLine struct {
	exportedRecord
	exportTrailer
}

// exported downloads search results, and returns the file's name, its records and its trailer.
func exported(t *testing.T, b *consoletest.Browser, path string) (name string, records []exportedRecord, trailer exportTrailer) {
	t.Helper()
	got := b.Get(path)
	for text := range strings.Lines(got.Body) {
		var line exportedLine
		if err := json.Unmarshal([]byte(text), &line); err != nil || trailer.Incomplete != nil {
			t.Fatalf("%s: a line follows the trailer, or is not JSON (%v): %.300s", path, err, text)
		}
		if trailer = line.exportTrailer; trailer.Incomplete == nil {
			records = append(records, line.exportedRecord)
		}
	}
	return strings.TrimPrefix(got.Header.Get("Content-Disposition"), "attachment; filename="), records, trailer
}

func TestExportAndCopy_KeepEveryByte_OrSayWhatIsMissing(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, consoletest.Options{Set: []string{"transaction.state.log.num.partitions=1"}},
		WithTiming(Timing{Round: time.Hour, Export: time.Hour, ExportBytes: 1 << 20}))
	b := c.Browser()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	_, err := c.Admin.CreateTopics(t.Context(), 2, 1, nil, "large", "odd", "copies")
	check(err)
	cl, err := kgo.NewClient(append(c.Client.Opts(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.TransactionalID("t"))...)
	check(err)
	defer cl.Close()

	// The size limit cuts the download in the middle of a round. Together, the files have every record once.
	const count, size = 14, 100_000
	for i := range count {
		record := &kgo.Record{Topic: "large", Key: fmt.Append(nil, i), Value: bytes.Repeat([]byte("v"), size)}
		check(c.Client.ProduceSync(t.Context(), record).FirstErr())
	}
	for _, order := range []string{"", "oldest"} {
		name, first, trailer := exported(t, b, "/topics/large/records/download?order="+order)
		if name != "large-incomplete.jsonl" || !strings.Contains(fmt.Sprint(trailer.Incomplete), "cut after 1 MiB") {
			t.Fatalf("%s has %d records, and ends with %v", name, len(first), trailer)
		}
		name, rest, _ := exported(t, b, trailer.Continue)
		keys := map[string]bool{}
		for _, r := range append(first, rest...) {
			if len(*r.Value) == size {
				keys[*r.Key] = true
			}
		}
		if name != "large.jsonl" || len(first)+len(rest) != count || len(keys) != count {
			t.Errorf("%s continues %d records with %d: %v", name, len(first), len(rest), keys)
		}
	}

	odd := &kgo.Record{Topic: "odd", Partition: 1, Key: []byte{},
		Value:   append([]byte("\x00\x00\x00\x00\x07\r\n\xff"), make([]byte, 20<<10)...),
		Headers: []kgo.RecordHeader{{Key: "null"}, {Key: "long", Value: bytes.Repeat([]byte("h"), 300)}}}
	check(cl.BeginTransaction())
	check(cl.ProduceSync(t.Context(), odd, &kgo.Record{Topic: "odd", Partition: 1, Key: []byte("gone")}).FirstErr())
	check(cl.EndTransaction(t.Context(), kgo.TryAbort))
	for offset := range 2 {
		shown := b.Await(fmt.Sprintf("/topics/odd/records/1/%d/again?plan=1&to=copies&into=1", offset), "transaction was aborted")
		if got := b.Confirm(shown); !strings.Contains(got.Text(), fmt.Sprint("topic copies, partition 1, offset ", offset)) {
			t.Fatal(got.Text())
		}
	}
	_, originals, _ := exported(t, b, "/topics/odd/records/download?order=oldest")
	_, copies, _ := exported(t, b, "/topics/copies/records/download?order=oldest")
	contentOf := func(r recordjson.Record) []any { return []any{r.Key, r.KeyBase64, r.Value, r.ValueBase64, r.Headers} }
	if len(originals) != 2 || len(copies) != 2 {
		t.Fatalf("%d originals and %d copies", len(originals), len(copies))
	}
	for i, want := range []*kgo.Record{odd, {Key: []byte("gone")}} {
		if !reflect.DeepEqual(contentOf(copies[i].Record), contentOf(recordjson.Of(want, decode.Results{}))) ||
			originals[i].Transaction != "aborted" || copies[i].Transaction != "" {
			t.Errorf("record %d: the original is %q, and the copy is %.300s", i, originals[i].Transaction, fmt.Sprint(copies[i]))
		}
	}
	// The first record has a schema id that the registry lacks, so a field filter cannot rule that record out.
	if name, _, trailer := exported(t, b, "/topics/copies/records/download?field=a&with=1"); name != "copies-incomplete.jsonl" ||
		!strings.Contains(fmt.Sprint(trailer), "could not be decoded") {
		t.Errorf("%s ends with %v", name, trailer)
	}
}

// queueClock advances by an hour when a download gets its turn, as if the download had waited that long.
type queueClock struct {
	clock.Real
	downloads chan struct{}
}

func (c queueClock) Now() time.Time {
	return c.Real.Now().Add(time.Duration(len(c.downloads)) * time.Hour)
}

func (c queueClock) Since(t time.Time) time.Duration { return c.Now().Sub(t) }

func TestExport_CountsTheWaitForItsTurn(t *testing.T) {
	t.Parallel()
	p := &pages{scanner: scan.NewScanner(clock.Real{}), decoder: decode.New(decode.Options{Clock: clock.Real{}}),
		timing: Timing{Round: time.Hour, Export: time.Hour, ExportBytes: 1 << 20}, downloads: make(chan struct{}, 1)}
	set := Pages()
	set.Routes["GET /topics/{topic}/records/download"] = func(r *console.Request) error {
		r.Conn = &ops.Conn{Client: r.Conn.Client, Config: r.Conn.Config, FindConfig: r.Conn.FindConfig,
			Clock: queueClock{downloads: p.downloads}}
		return p.export(r)
	}
	c := consoletest.Start(t, consoletest.Options{}, set)
	if _, err := c.Admin.CreateTopics(t.Context(), 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	if err := c.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	if name, records, trailer := exported(t, c.Browser(), "/topics/t/records/download"); len(records) != 1 || trailer.Continue == "" {
		t.Errorf("%s has %d records, and ends with %v", name, len(records), trailer)
	}
}
