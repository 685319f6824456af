package encode_test

import (
	"bytes"
	"context"
	"fmt"
	"math/big"
	"math/rand/v2"
	"net/http/httptest"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/decodetest"
	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/ops/decode/jsonout"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/encode"
	"holdfast/internal/ops/recordjson"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/schema"
	"holdfast/tests/harness/sizetest"
)

const id1, id2 = "\x00\x00\x00\x00\x01", "\x00\x00\x00\x00\x02"

// registryOf returns a registry in memory, in which the versions of the subject t-value have the ids 1, 2 and so on.
func registryOf(format sr.SchemaType, versions ...string) *schemalookup.Client {
	fake := srfake.NewRegistry()
	for at, text := range versions {
		fake.SeedSchema("t-value", at+1, at+1, sr.Schema{Type: format, Schema: text})
	}
	return schemalookup.NewWithCall("memory", func(_ context.Context, call schema.Call) (schema.Answer, error) {
		w := httptest.NewRecorder()
		fake.Handler().ServeHTTP(w, httptest.NewRequest(call.Method, call.Target, nil))
		return schema.Answer{Status: w.Code, Body: w.Body.Bytes()}, nil
	})
}

// pipe does what `consume --decode` and `produce --encode` do with the values of a topic.
type pipe struct {
	*encode.Part
	reader *decode.Reader
	notes  string
}

func newPipe(t testing.TB, registry *schemalookup.Client, topic string, id uint32) *pipe {
	t.Helper()
	p := &pipe{reader: decode.New(decode.Options{Clock: clock.Real{}, Registry: registry}).Stream(decode.Limits{})}
	var err error
	p.Part, err = encode.NewPart(t.Context(), encode.PartOptions{Registry: registry, Clock: clock.Real{}, Topic: topic, Name: "value",
		ID: id, Notify: func(format string, args ...any) { p.notes += fmt.Sprintf(format, args...) }})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *pipe) consume(t *testing.T, s encode.Stored, longsAsStrings bool) encode.Input {
	t.Helper()
	p.reader.SetLongsAsStrings(longsAsStrings)
	got := p.reader.Value(t.Context(), decode.Record{Value: s.Data, ValueID: s.Header})
	if got.Outcome != decode.Decoded {
		t.Fatalf("%q: %v", s, got.Err)
	}
	line := recordjson.Of(&kgo.Record{}, decode.Results{Value: got})
	return encode.Input{Stored: s, Decoded: line.ValueDecoded, Schema: *line.ValueSchema}
}

// likeJQ prints a value as a tool does that holds numbers as doubles, and reports whether that changed a number.
func likeJQ(v *jsonin.Value) (text string, isRounded bool) {
	switch v.Kind {
	case jsonin.Null, jsonin.Bool:
		return v.Text, false
	case jsonin.String:
		return jsonout.Quote(v.Text), false
	case jsonin.Number:
		f, _ := strconv.ParseFloat(v.Text, 64)
		text = strconv.FormatFloat(f, 'g', -1, 64)
		before, _ := new(big.Rat).SetString(v.Text)
		after, _ := new(big.Rat).SetString(text)
		return text, before.Cmp(after) != 0
	}
	var members []string
	for _, m := range v.Members {
		member, rounded := likeJQ(m)
		if v.Kind == jsonin.Object {
			member = jsonout.Quote(m.Name) + ": " + member
		}
		members, isRounded = append(members, member), isRounded || rounded
	}
	return string(v.JSON[0]) + strings.Join(members, ", ") + string(v.JSON[len(v.JSON)-1]), isRounded
}

func correct(b []byte) []byte { return bytes.ReplaceAll(b, []byte(typo), []byte(correction)) }

func TestPart_ChangesOnlyWhatWasEdited(t *testing.T) {
	sizetest.Slow(t)
	for _, f := range []struct {
		format   sr.SchemaType
		schemas  uint64
		generate func(*generator) randomType
		indexes  string
		padding  string // padding changes the bytes of a record, but not its content.
	}{
		{sr.TypeAvro, 300, (*generator).avro, "", "\x00"},
		{sr.TypeProtobuf, 50, (*generator).protobuf, "\x02\x02", "\x50\x81\x00"},
		{sr.TypeJSON, 100, (*generator).json, "", "\n"},
	} {
		t.Run(f.format.String(), func(t *testing.T) {
			for seed := range f.schemas {
				g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
				s := f.generate(g)
				p := newPipe(t, registryOf(f.format, s.text, s.text+" "), "t", 0)
				for range 20 {
					prefix, body, isEdited := pick(g, id1, id2)+f.indexes, s.value(), g.IntN(4) > 0
					if !isEdited {
						body += f.padding
					}
					stored := pick(g, encode.Stored{Data: []byte(prefix + body)}, encode.Stored{Data: []byte(body), Header: []byte(prefix)})
					if err := p.checkEdit(t, g, stored, isEdited); err != nil {
						t.Fatalf("seed %d: %v\nschema: %s", seed, err, s.text)
					}
				}
			}
		})
	}
}

// checkEdit passes a record through the pipe. Only a rounded number may be refused, and --longs-as-strings prevents that.
func (p *pipe) checkEdit(t *testing.T, g *generator, want encode.Stored, isEdited bool) error {
	longsAsStrings, mustRefuse := pick(g, true, false), false
	in := p.consume(t, want, longsAsStrings)
	if isEdited {
		in.Decoded, want.Data = correct(in.Decoded), correct(want.Data)
	}
	if pick(g, true, false) {
		v, err := jsonin.Parse(in.Decoded)
		if err != nil {
			return err
		}
		text, isRounded := likeJQ(v)
		in.Decoded, mustRefuse = []byte(text), isRounded && !longsAsStrings
	}
	switch got, err := p.Encode(t.Context(), in); {
	case mustRefuse && !strings.Contains(fmt.Sprint(err), "was rounded"):
		return fmt.Errorf("rounding was not refused (%v) in %s", err, in.Decoded)
	case !mustRefuse && (err != nil || !reflect.DeepEqual(got, want)):
		return fmt.Errorf("wrong result (%v) for %s\n got %q\nwant %q", err, in.Decoded, got, want)
	}
	return nil
}

func TestPart_ChoosesTheSchemaOrRefuses(t *testing.T) {
	const record, id = `{"type":"record","name":"R","fields":[{"name":"n","type":"long"}%s]}`, 1541815603606036481
	registry := registryOf(sr.TypeAvro, fmt.Sprintf(record, ""), fmt.Sprintf(record, `,{"name":"m","type":"int","default":0}`))
	const id9, seven = "\x00\x00\x00\x00\x09", "\x00\x00\x00\x00\x00\x00\x00\x07"
	for name, c := range map[string]struct {
		topic               string
		flag, lineID        uint32
		data, decoded       string
		want, note, refusal string
	}{
		"a flag chooses":        {"t", 2, 1, id1 + "\x02", `{"n":1}`, id2 + "\x02\x00", "", ""},
		"a new field":           {"t", 0, 1, id1 + "\x02", `{"n":1,"m":1}`, id2 + "\x02\x02", "gets the latest", ""},
		"not decoded":           {"t", 0, 0, id1 + "\x02", "", id1 + "\x02", "", ""},
		"foreign id":            {"t", 0, 9, id9 + "\x02", `{"n":1}`, id2 + "\x02\x00", "does not have schema 9", ""},
		"same id, other schema": {"t", 0, 2, id2 + "\x04\x02", `{"m":2,"n":1}`, id2 + "\x02\x04", "", ""},
		"foreign id, rounded":   {"t", 0, 9, id9 + long(id) + "\x00", `{"n":1541815603606036500}`, "", "", "was rounded"},
		"the next id":           {"t", 0, 1, id1 + long(id), `{"n":1541815603606036482}`, id1 + long(id+1), "", ""},
		"rounded on purpose":    {"t", 0, 1, id1 + long(id), `{"n":"1541815603606036480"}`, id1 + long(id-1), "", ""},
		"edited bytes":          {"t", 0, 1, "new", `{"n":1}`, "", "", "would be ignored"},
		"no subject":            {"u", 0, 1, id1 + "\x02", `{"n":1}`, id1 + "\x02", "", ""},
		"no subject, edited":    {"u", 0, 1, id1 + "\x02", `{"n":2}`, "", "", "no subject u-value"},
		"no subject or schema":  {"u", 0, 9, id9 + "\x02", `{"n":2}`, id9 + "\x02", "are ignored", ""},
		"a number":              {"u", 0, 0, seven, `"7"`, seven, "", ""},
		"an edited number":      {"u", 0, 0, seven, `8`, "", "", "was edited"},
	} {
		in := encode.Input{Stored: encode.Stored{Data: []byte(c.data)}, Decoded: append([]byte(nil), c.decoded...)}
		if c.lineID != 0 {
			in.Schema = recordjson.Schema{Format: decode.Avro, ID: c.lineID}
		}
		p := newPipe(t, registry, c.topic, c.flag)
		got, err := p.Encode(t.Context(), in)
		if !strings.Contains(fmt.Sprint(err), c.refusal) || !strings.Contains(p.notes, c.note) ||
			c.refusal == "" && (err != nil || string(got.Data) != c.want) {
			t.Errorf("%s: got %q, error %v, notes %q", name, got.Data, err, p.notes)
		}
	}
}

func TestPart_KeepsAGUIDInItsHeader(t *testing.T) {
	fake := decodetest.NewRegistry(t)
	fake.Fake.SeedSchema("t-value", 1, decodetest.FreeID, sr.Schema{Schema: `"string"`})
	fake.Fake.SeedSchema("t-value", 2, decodetest.FreeID+1, sr.Schema{Schema: `["null","string"]`})
	p := newPipe(t, fake.Client(t), "t", 0)
	in := p.consume(t, encode.Stored{Data: []byte(avroText(typo)), Header: fake.GUIDHeader(t, "t-value")}, false)
	in.Decoded = correct(in.Decoded)
	got, err := p.Encode(t.Context(), in)
	if err != nil || string(got.Data) != avroText(correction) || !bytes.Equal(got.Header, in.Header) {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestPart_JSONNumbersKeepTheirTypeWhenMovedOrEdited(t *testing.T) {
	expand := strings.NewReplacer("#", "154181560360603648").Replace
	p := newPipe(t, registryOf(sr.TypeJSON, `{}`), "t", 0)
	for _, c := range [][3]string{
		{`[{"n":#1,"s":"#1"},{"n":#2,"s":"#2"}]`, `[{"n":"#2","s":"#2"}]`, `[{"n":#2,"s":"#2"}]`},
		{`{"n":#1,"s":"#1"}`, `{"n":"#3","s":"#3"}`, `{"n":#3,"s":"#3"}`},
		{`{"n":#1,"small":1}`, `{"renamed":"#1","small":"1"}`, `{"renamed":#1,"small":"1"}`},
	} {
		in := p.consume(t, encode.Stored{Data: []byte(id1 + expand(c[0]))}, true)
		in.Decoded = []byte(expand(c[1]))
		if got, err := p.Encode(t.Context(), in); err != nil || string(got.Data) != id1+expand(c[2]) {
			t.Errorf("%s: got %q, %v", c[1], got.Data, err)
		}
		in.Data = nil
		if got, err := p.Encode(t.Context(), in); err == nil {
			t.Errorf("%s without its original: got %q", c[1], got.Data)
		}
	}
}

func TestPart_WarnsOfANewNumberThatLooksRounded(t *testing.T) {
	for format, text := range map[sr.SchemaType]string{
		sr.TypeAvro:     `{"type":"record","name":"R","fields":[{"name":"id","type":"long"},{"name":"x","type":"double"}]}`,
		sr.TypeProtobuf: `syntax = "proto3"; message R { int64 id = 1; double x = 2; }`,
		sr.TypeJSON:     `{"properties":{"id":{"type":"integer"}}}`,
	} {
		p := newPipe(t, registryOf(format, text), "t", 0)
		data, err := p.Default.Encode([]byte(`{"id":1,"x":1}`), "")
		if err != nil {
			t.Fatal(err)
		}
		for edited, want := range map[string]bool{
			`{"id":1541815603606100000,"x":1}`: true, `{"id":-1.5418156036061e+18,"x":1}`: true,
			`{"id":"1541815603606100000","x":1}`: false, `{"id":1541815603606099999,"x":1}`: false, `{"id":2,"x":1e18}`: false,
		} {
			in := p.consume(t, encode.Stored{Data: data}, true)
			in.Decoded, p.notes = []byte(edited), ""
			want = want || format == sr.TypeJSON && strings.Contains(edited, "1e18") // JSON has no type for doubles.
			if _, err := p.Encode(t.Context(), in); err != nil || strings.Contains(p.notes, "probably rounded") != want {
				t.Errorf("%s, %s: error %v, notes %q", format, edited, err, p.notes)
			}
		}
	}
}
