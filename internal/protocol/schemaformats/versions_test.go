package schemaformats_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/schemaformats"
)

// diamond is an order that refers to version 2 of "money", and to an item that refers to version 1.
type diamond struct {
	format                      schema.Type
	money1, money2, item, order string
}

// read parses the order, with its references in either order.
func (c diamond) read(t *testing.T, isReversed bool) (*schemaformats.Draft, error) {
	t.Helper()
	var stored []*schema.Schema
	find := func(id schema.ID) *schema.Schema { return stored[id-1] }
	add := func(name string, version int32, text string, references ...schema.Reference) schema.Reference {
		d, err := schemaformats.Read(schema.Schema{Type: c.format, Text: text, References: references}, find)
		if err != nil || d.StrictErr != nil {
			t.Fatalf("%s: %v", text, err)
		}
		stored = append(stored, &d.Schema)
		return schema.Reference{Name: name, Subject: name + "-subject", Version: version, ID: schema.ID(len(stored)), Sum: d.Sum}
	}
	references := []schema.Reference{add("item", 1, c.item, add("money", 1, c.money1)), add("money", 2, c.money2)}
	if isReversed {
		slices.Reverse(references)
	}
	return schemaformats.Read(schema.Schema{Type: c.format, Text: c.order, References: references}, find)
}

func protoDiamond(money2, order string) diamond {
	const head = `syntax = "proto3"; import "google/protobuf/descriptor.proto"; `
	return diamond{schema.Protobuf, head + `message Money { int64 cents = 1; }`, head + money2,
		head + `import "money"; message Item { Money price = 1; }`, head + `import "money"; import "item"; ` + order}
}

func avroRecord(name, fields string) string {
	return `{"type":"record","name":"` + name + `","fields":[` + fields + `]}`
}

func avroDiamond(money2 string) diamond {
	return diamond{schema.Avro, avroRecord("Money", `{"name":"cents","type":"long"}`), money2,
		avroRecord("Item", `{"name":"price","type":"Money"}`),
		avroRecord("Order", `{"name":"sum","type":"Money"},{"name":"i","type":"Item"}`)}
}

func jsonDiamond(properties string) diamond {
	return diamond{schema.JSON, `{"properties":{"cents":{"type":"integer"}}}`, `{"properties":{` + properties + `}}`,
		`{"properties":{"price":{"$ref":"money"}}}`, `{"properties":{"sum":{"$ref":"money"},"item":{"$ref":"item"}}}`}
}

func TestRead_TwoVersionsOfAnImport(t *testing.T) {
	const order, cents = `message Order { Money sum = 1; Item item = 2; }`, `{"name":"cents","type":"long"}`
	for _, c := range []struct {
		diamond
		want string
	}{
		{protoDiamond(`message Money { int64 cents = 1; string currency = 2; }`, order), ""},
		{protoDiamond(`message Money { int64 cents = 1; } enum OnlyInTheNewer { A = 0; }`, `message Order { OnlyInTheNewer a = 1; }`), ""},
		{protoDiamond(`message Money { string cents = 1; }`, order), "not compatible in both directions"},
		{avroDiamond(avroRecord("Money", `{"name":"cents","type":"long","doc":"net","default":0}`)), ""},
		{avroDiamond(avroRecord("Other", cents)), ""},
		{avroDiamond(avroRecord("Money", cents+`,{"name":"currency","type":"string","default":""}`)), "encode records differently"},
		{avroDiamond(avroRecord("Money", `{"name":"cents","type":"double"}`)), "not compatible in both directions"},
		{jsonDiamond(`"cents":{"type":"integer"},"currency":{"type":"string"}`), ""},
		{jsonDiamond(`"cents":{"type":"number"}`), "not compatible in both directions"},
	} {
		var sums []schema.Sum
		for _, isReversed := range []bool{false, true} {
			d, err := c.read(t, isReversed)
			if err == nil {
				err, sums = d.StrictErr, append(sums, d.Sum)
			}
			said := fmt.Sprint(err)
			namesHolder := strings.Contains(said, `version 1 of subject "item-subject" refers to version 1 of subject "money-subject"`)
			if (err == nil) != (c.want == "") || err != nil && (!strings.Contains(said, c.want) || !namesHolder) {
				t.Errorf("%s: got %v, want %q", c.money2, err, c.want)
			}
		}
		if c.want == "" && len(slices.Compact(sums)) != 1 {
			t.Errorf("%s: the id depends on the order of the references", c.money2)
		}
	}
}

// With the older version last, an imported schema's option is unknown, so its stored sum is that of its exact text.
func TestRead_TwoVersionsKeepTheSumOfAnImportedSchema(t *testing.T) {
	c := protoDiamond(`message Money { int64 cents = 1; } extend google.protobuf.FieldOptions { bool pii = 50000; }`,
		`message Order { Money sum = 1 [(pii) = true]; }`)
	d, err := c.read(t, true)
	if err != nil || d.StrictErr != nil {
		t.Fatal(err, d)
	}
	if got := d.ShortSum.GUID(); got != "2ec08031-a003-8887-9f7b-75a56631071a" {
		t.Errorf("an import of the schema gets the GUID %s", got)
	}
}
