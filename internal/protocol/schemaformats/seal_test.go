package schemaformats_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"holdfast/internal/protocol/schema"
	"holdfast/internal/protocol/schemaformats"
)

// mixed is a bundle with a reference to a later id, a reference cycle, an invalid schema, a schema that references
// the invalid one, and a version without a schema.
const mixed = `{"schemas":[
 {"id":1,"schema":"\"M\"","references":[{"name":"M","subject":"s","version":2}]},
 {"id":2,"schema":"{\"type\":\"fixed\",\"name\":\"M\",\"size\":1}"},
 {"id":3,"schema":"\"int\"","references":[{"name":"self","subject":"s","version":3}]},
 {"id":4,"schema":"{"},
 {"id":5,"schema":"\"int\"","references":[{"name":"bad","subject":"s","version":4}]}],
"subjects":[{"subject":"s","versions":[{"version":2,"id":2},{"version":3,"id":3},{"version":4,"id":4},{"version":6,"id":6}]}]}`

func TestSeal_NamesWhatItLeavesOut(t *testing.T) {
	var b schema.Bundle
	if err := json.Unmarshal([]byte(mixed), &b); err != nil {
		t.Fatal(err)
	}
	sealed, obstacles := schemaformats.Seal(b)
	var taken, refused []schema.ID
	for _, x := range sealed.Schemas {
		taken = append(taken, x.ID)
	}
	for _, o := range obstacles {
		refused = append(refused, o.ID)
	}
	if got := fmt.Sprint(taken, refused, len(sealed.Subjects[0].Versions)); got != "[2 1] [3 4 5 6] 1" {
		t.Error(got, obstacles)
	}
}

func FuzzSeal(f *testing.F) {
	f.Add([]byte(mixed))
	f.Fuzz(func(t *testing.T, text []byte) {
		var b schema.Bundle
		if json.Unmarshal(text, &b) != nil {
			return
		}
		sealed, obstacles := schemaformats.Seal(b)
		for _, given := range b.Schemas {
			isTaken := slices.ContainsFunc(sealed.Schemas, func(x schema.Schema) bool { return x.ID == given.ID })
			if isTaken == slices.ContainsFunc(obstacles, func(o schema.Obstacle) bool { return o.ID == given.ID }) {
				t.Errorf("id %d is both taken and named, or neither", given.ID)
			}
		}
	})
}

func TestSeal_KeepsEitherSumOfASchemaWithGroups(t *testing.T) {
	x := schema.Schema{Type: schema.Protobuf, Text: "message M { optional group G = 1 {} message A {} }"}
	d, err := schemaformats.Read(x, nil)
	if err != nil || d.Sum == d.ShortSum {
		t.Fatal(d, err)
	}
	for _, sum := range []schema.Sum{d.Sum, d.ShortSum} {
		for x.ID = range sum.IDs() {
			break
		}
		if sealed, _ := schemaformats.Seal(schema.Bundle{Schemas: []schema.Schema{x}}); sealed.Schemas[0].Sum != sum {
			t.Errorf("id %d has got another sum", x.ID)
		}
	}
}
