package encode_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"holdfast/internal/ops/decode"
	"holdfast/internal/ops/decode/decodetest"
	"holdfast/internal/ops/decode/jsonin"
	"holdfast/internal/ops/decode/schemalookup"
	"holdfast/internal/ops/encode"
	"holdfast/internal/platform/clock"
)

// topic encodes and decodes the values of one topic.
type topic struct {
	*encode.Encoder
	reader *decode.Reader
}

func open(t testing.TB, registry *schemalookup.Client, name string) topic {
	t.Helper()
	target, err := encode.Latest(t.Context(), registry, name, "value")
	if err != nil {
		t.Fatal(err)
	}
	e, err := encode.New(t.Context(), registry, target)
	if err != nil {
		t.Fatal(err)
	}
	return topic{e, decode.New(decode.Options{Clock: clock.Real{}, Registry: registry}).Stream(decode.Limits{})}
}

func (p topic) roundTrip(t *testing.T, document string) {
	t.Helper()
	data, err := p.Encode([]byte(document), "")
	if err != nil {
		t.Fatalf("%s as %s: %v", document, p.Format(), err)
	}
	if got := p.reader.Value(t.Context(), decode.Record{Value: data}); string(got.JSON) != document || got.ID != p.ID {
		t.Fatalf("%s as %s became %s, with schema %s: %v", document, p.Format(), got.JSON, got.ID, got.Err)
	}
}

// Whatever an encoder accepts must be decoded to JSON that the encoder accepts again, with the same meaning.
func FuzzRoundTrip(f *testing.F) {
	registry := decodetest.NewRegistry(f).Client(f)
	var topics []topic
	for _, s := range decodetest.Samples() {
		topics = append(topics, open(f, registry, strings.TrimSuffix(s.Subject, "-value")))
		f.Add(s.JSON)
	}
	f.Add(` {"id": 1e3, "total": -0.5, "customer": {"name": "\u00e9\n"}}`)
	f.Fuzz(func(t *testing.T, document string) {
		for _, p := range topics {
			data, err := p.Encode([]byte(document), "")
			if err != nil {
				if _, ok := errors.AsType[*jsonin.Error](err); !ok {
					t.Fatalf("%s: an error without a position: %v", p.Format(), err)
				}
				continue
			}
			if got := p.reader.Value(t.Context(), decode.Record{Value: data}); got.Cause != decode.OverLimit {
				p.roundTrip(t, string(got.JSON))
			}
		}
	})
}

func TestEncode_FollowsReferencesInEveryFormat(t *testing.T) {
	fake := decodetest.NewRegistry(t)
	registry := fake.Client(t)
	for _, s := range decodetest.Samples() {
		open(t, registry, strings.TrimSuffix(s.Subject, "-value")).roundTrip(t, s.JSON)
	}
	fake.Fake.SeedSchema("n", 1, decodetest.FreeID, sr.Schema{Type: sr.TypeJSON, Schema: `{"type":"integer"}`})
	fake.Fake.SeedSchema("counts-value", 1, decodetest.FreeID+1, sr.Schema{Type: sr.TypeJSON,
		Schema:     `{"properties":{"a":{"items":{"$ref":"n.json"}}}}`,
		References: []sr.SchemaReference{{Name: "n.json", Subject: "n", Version: 1}}})
	_, err := open(t, registry, "counts").Encode([]byte("{\"a\":[1,\n\"2\"]}"), "")
	if e, ok := errors.AsType[*jsonin.Error](err); !ok || e.Line != 2 || e.Error() != "field a[1]: got string, want integer" {
		t.Errorf("got %#v", err)
	}
	if _, err := encode.Latest(t.Context(), registry, "counts", "key"); !errors.Is(err, schemalookup.ErrNotFound) {
		t.Errorf("a subject that does not exist: %v", err)
	}
}

// The references end with the older version of the shared import, and the newer one must be used all the same.
func TestEncode_TakesTheNewerVersionOfASharedImport(t *testing.T) {
	const proto, record = `syntax = "proto3"; `, `{"type":"record","name":%q,"fields":[{"name":%q,"type":%s}]}`
	for format, c := range map[sr.SchemaType]struct{ money1, money2, item, order, document string }{
		sr.TypeProtobuf: {proto + `message Money {}`, proto + `message Money { int32 n = 1; }`, proto + `import "money"; message Item {}`,
			proto + `import "money"; import "item"; message Order { Money m = 1; }`, `{"m":{"n":1}}`},
		sr.TypeAvro: {fmt.Sprintf(record, "Money", "n", `"int"`), fmt.Sprintf(record, "Money", "n", `{"type":"int","logicalType":"date"}`),
			fmt.Sprintf(record, "Item", "m", `"Money"`), fmt.Sprintf(record, "Order", "i", `"Item"`), `{"i":{"m":{"n":"2024-02-29"}}}`},
	} {
		fake, id := decodetest.NewRegistry(t), decodetest.FreeID
		add := func(subject string, version int, text string, references ...sr.SchemaReference) sr.SchemaReference {
			id++
			fake.Fake.SeedSchema(subject, version, id, sr.Schema{Type: format, Schema: text, References: references})
			return sr.SchemaReference{Name: subject, Subject: subject, Version: version}
		}
		item := add("item", 1, c.item, add("money", 1, c.money1))
		add("orders-value", 1, c.order, add("money", 2, c.money2), item)
		open(t, fake.Client(t), "orders").roundTrip(t, c.document)
	}
}
