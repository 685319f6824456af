package decode_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/decodetest"
	"holdfast/internal/platform/clock"
)

func decoderOf(t testing.TB, fake *decodetest.Registry) *decode.Decoder {
	return decode.New(decode.Options{Clock: clock.Real{}, Registry: fake.Client(t)})
}

func TestReader_ThreeFormatsWithTheIDInFrontOrInAHeader(t *testing.T) {
	fake := decodetest.NewRegistry(t)
	page := decoderOf(t, fake).Page(decode.Limits{})
	for _, s := range decodetest.Samples() {
		front, indexes := 5, []int(nil)
		if s.Format == "Protobuf" {
			front, indexes = 6, []int{0}
		}
		guid := fake.GUIDHeader(t, s.Subject, indexes...)
		for where, got := range map[string]decode.Result{
			"in front":           page.Value(t.Context(), decode.Record{Value: s.Value}),
			"number in a header": page.Value(t.Context(), decode.Record{Value: s.Value[front:], ValueID: s.Value[:front]}),
			"GUID in a header":   page.Value(t.Context(), decode.Record{Value: s.Value[front:], ValueID: guid}),
			"GUID of a key":      page.Key(t.Context(), decode.Record{Key: s.Value[front:], KeyID: guid}),
		} {
			if got.Outcome != decode.Decoded || string(got.JSON) != s.JSON || string(got.Format) != s.Format || got.Message != s.Message {
				t.Errorf("%s, %s: %s %s %s %v", s.Format, where, got.Format, got.Message, got.JSON, got.Err)
			}
		}
	}
}

func TestReader_SaysWhySomethingIsNotDecoded(t *testing.T) {
	fake, s := decodetest.NewRegistry(t), decodetest.Samples()
	fake.Fake.SeedSchema("bad", 1, decodetest.FreeID, sr.Schema{Type: sr.TypeProtobuf, Schema: `import "file:///decode_test.go";`})
	with := decoderOf(t, fake).Page(decode.Limits{Bytes: 60})
	without := decode.New(decode.Options{Clock: clock.Real{}}).Page(decode.Limits{})
	for name, c := range map[string]struct {
		reader  *decode.Reader
		record  decode.Record
		outcome decode.Outcome
		cause   decode.Cause
	}{
		"text":             {with, decode.Record{Value: []byte("hello")}, decode.NoID, 0},
		"an int":           {with, decode.Record{Value: []byte{0, 0, 0, 2}}, decode.NoID, 0},
		"null with an id":  {with, decode.Record{ValueID: s[0].Value[:5]}, decode.NoID, 0},
		"unknown":          {with, decode.Record{Value: decodetest.Framed(99, "")}, decode.Undecoded, decode.UnknownID},
		"negative":         {with, decode.Record{Value: decodetest.Framed(1<<31, "")}, decode.Undecoded, decode.UnknownID},
		"import of a file": {with, decode.Record{Value: decodetest.Framed(decodetest.FreeID, "")}, decode.Undecoded, decode.BadSchema},
		"short header":     {with, decode.Record{Value: []byte("x"), ValueID: []byte{1, 2}}, decode.Undecoded, decode.Malformed},
		"half of JSON":     {with, decode.Record{Value: s[2].Value[:20]}, decode.Undecoded, decode.Malformed},
		"too long":         {with, decode.Record{Value: s[0].Value}, decode.Undecoded, decode.OverLimit},
		"JSON alone":       {without, decode.Record{Value: s[2].Value}, decode.Decoded, 0},
		"Avro alone":       {without, decode.Record{Value: s[0].Value}, decode.Undecoded, decode.NoRegistry},
		"a long alone":     {without, decode.Record{Value: decodetest.Framed(0, "123")}, decode.Undecoded, decode.NoRegistry},
	} {
		got := c.reader.Value(t.Context(), c.record)
		if got.Outcome != c.outcome || got.Cause != c.cause || (got.Reason() != "") != (c.outcome == decode.Undecoded) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestAsNumber_ReadsKafkasSerializers(t *testing.T) {
	for name, c := range map[string][2]string{
		"short": {"\xff\xfe", "-2"}, "int": {"\x00\x00\x01\x00", "256"}, "long": {"\x00\x20\x00\x00\x00\x00\x00\x01", "9007199254740993"},
		"float": {"\xbd\xcc\xcc\xcd", "-0.1"}, "double": {"\x3f\xf8\x00\x00\x00\x00\x00\x00", "1.5"},
	} {
		given, err := decode.AsNumber(name)
		if err != nil {
			t.Fatal(err)
		}
		page := decode.New(decode.Options{Clock: clock.Real{}, Key: given}).Page(decode.Limits{})
		if got := page.Key(t.Context(), decode.Record{Key: []byte(c[0])}); string(got.JSON) != c[1] {
			t.Errorf("%s: %s, %v", name, got.JSON, got.Err)
		}
	}
}

func TestPage_AsksForAHundredIDsAndValuesFirst(t *testing.T) {
	fake := decodetest.NewRegistry(t)
	records := make([]decode.Record, 200)
	for i := range records {
		records[i].Key = decodetest.Framed(uint32(1000+i), "key")
		records[i].Value = decodetest.Framed(uint32(2000+i%99), "")
	}
	records[199].Value = decodetest.Samples()[2].Value
	all := decoderOf(t, fake).Page(decode.Limits{}).All(t.Context(), records)
	if fake.Requests() != decode.PageIDsMax || all[199].Value.Outcome != decode.Decoded || all[0].Key.Cause != decode.TooManyIDs {
		t.Errorf("%d requests; %+v; %+v", fake.Requests(), all[199].Value, all[0].Key)
	}

	page, stream := decoderOf(t, fake).Page(decode.Limits{}), decoderOf(t, fake).Stream(decode.Limits{})
	for _, r := range records {
		page.Key(t.Context(), r)
		if got := stream.Key(t.Context(), r); got.Cause != decode.UnknownID {
			t.Fatalf("a stream did not ask: %+v", got)
		}
	}
	if got := page.Value(t.Context(), records[199]); got.Outcome != decode.Decoded {
		t.Errorf("keys have used up the allowance: %+v", got)
	}
}

func TestDecoder_RemembersAnUnknownIDForAMinute(t *testing.T) {
	fake, now := decodetest.NewRegistry(t), clock.NewSim(time.Unix(0, 0))
	page := decode.New(decode.Options{Clock: now, Registry: fake.Client(t)}).Page(decode.Limits{})
	record := decode.Record{Value: decodetest.Framed(decodetest.FreeID, "\x02")}
	page.Value(t.Context(), record)
	fake.Fake.SeedSchema("late", 1, decodetest.FreeID, sr.Schema{Schema: `"int"`})
	now.Advance(59 * time.Second)
	if got := page.Value(t.Context(), record); got.Cause != decode.UnknownID || fake.Requests() != 1 {
		t.Errorf("%d requests: %+v", fake.Requests(), got)
	}
	now.Advance(time.Second)
	if got := page.Value(t.Context(), record); string(got.JSON) != "1" {
		t.Errorf("%+v", got)
	}
}

func TestDecoder_AnOutageIsRememberedOnlyByItsPage(t *testing.T) {
	fake, s := decodetest.NewRegistry(t), decodetest.Samples()
	d := decoderOf(t, fake)
	d.Page(decode.Limits{}).Value(t.Context(), decode.Record{Value: s[2].Value})
	fake.Fake.Intercept(func(w http.ResponseWriter, q *http.Request) bool { // only lookups of references fail
		if strings.HasPrefix(q.URL.Path, "/subjects") {
			w.WriteHeader(http.StatusBadGateway)
			return true
		}
		return false
	})
	records := []decode.Record{{Value: s[0].Value}, {Value: s[1].Value}, {Value: s[2].Value}}
	all := d.Page(decode.Limits{}).All(t.Context(), records)
	if all[0].Value.Outcome != decode.Unavailable || all[1].Value.Outcome != decode.Unavailable || all[2].Value.Outcome != decode.Decoded ||
		fake.Requests() != 3 {
		t.Errorf("%d requests: %+v", fake.Requests(), all)
	}
	fake.Fake.ClearInterceptors()
	if got := d.Page(decode.Limits{}).Value(t.Context(), records[0]); got.Outcome != decode.Decoded {
		t.Errorf("%+v", got)
	}
}

func TestDecoder_GivesUpOnASilentRegistry(t *testing.T) {
	fake, now := decodetest.NewRegistry(t), clock.NewSim(time.Unix(0, 0))
	fake.Fake.Intercept(func(_ http.ResponseWriter, q *http.Request) bool {
		now.Advance(time.Minute)
		<-q.Context().Done()
		return true
	})
	stream := decode.New(decode.Options{Clock: now, Registry: fake.Client(t)}).Stream(decode.Limits{})
	if got := stream.Value(t.Context(), decode.Record{Value: decodetest.Samples()[0].Value}); got.Outcome != decode.Unavailable {
		t.Errorf("%+v", got)
	}
}

func TestDecoder_ManyPagesAskOnce(t *testing.T) {
	fake := decodetest.NewRegistry(t)
	d := decoderOf(t, fake)
	var pages sync.WaitGroup
	for range 16 {
		pages.Go(func() {
			page := d.Page(decode.Limits{})
			for _, s := range decodetest.Samples() {
				if got := page.Value(t.Context(), decode.Record{Value: s.Value}); string(got.JSON) != s.JSON {
					t.Errorf("%+v", got)
				}
			}
		})
	}
	if pages.Wait(); fake.Requests() != 5 {
		t.Errorf("%d requests for three schemas and two references", fake.Requests())
	}
}

func TestDecoder_ForgetsTheSchemaThatWasUsedLongestAgo(t *testing.T) {
	fake := decodetest.NewRegistry(t)
	fake.Fake.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		fmt.Fprintf(w, `{"schema":"\"null\"%s"}`, strings.Repeat(" ", 1_000_000))
		return true
	})
	stream := decoderOf(t, fake).Stream(decode.Limits{})
	asks := func(id uint32) bool {
		before := fake.Requests()
		if got := stream.Value(t.Context(), decode.Record{Value: decodetest.Framed(id, "")}); got.Outcome != decode.Decoded {
			t.Fatalf("%+v", got)
		}
		return fake.Requests() > before
	}
	for id := range uint32(10) {
		if !asks(id) || asks(0) {
			t.Fatalf("schema %d was known, or has pushed out the one in use", id)
		}
	}
	if !asks(1) {
		t.Error("ten megabytes of schemas are kept")
	}
}

func FuzzReader(f *testing.F) {
	fake := decodetest.NewRegistry(f)
	d := decoderOf(f, fake)
	for _, s := range decodetest.Samples() {
		f.Add(s.Value, []byte{})
		f.Add(s.Value[5:], fake.GUIDHeader(f, s.Subject, 0))
		d.Page(decode.Limits{}).Value(f.Context(), decode.Record{Value: s.Value})
	}
	f.Fuzz(func(t *testing.T, value, header []byte) {
		record := decode.Record{Value: value}
		if len(header) > 0 {
			record.AddHeader(decode.ValueHeader, header)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // so that only cached schemas are used
		got := d.Page(decode.Limits{}).Value(ctx, record)
		if json.Valid(got.JSON) != (got.Outcome == decode.Decoded) || (got.Cause != 0) != (got.Outcome == decode.Undecoded) {
			t.Errorf("%+v", got)
		}
	})
}
