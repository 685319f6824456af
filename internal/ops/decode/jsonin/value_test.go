package jsonin

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"
)

func plain(v *Value) any {
	items, members := []any{}, map[string]any{}
	for _, m := range v.Members {
		value := plain(m)
		items, members[m.Name] = append(items, value), value
	}
	return []any{Null: nil, Bool: v.Text == "true", Number: json.Number(v.Text), String: v.Text, Array: items, Object: members}[v.Kind]
}

func FuzzParse(f *testing.F) {
	for _, seed := range []string{`1`, " null\n", `{"a":[1.5e3 ,true,{}],"":"\"\\\u00e9\ud800", "a\n" : []}`, `{`, "\"\xff\"", ``} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, document []byte) {
		v, err := Parse(document)
		if err != nil {
			return
		}
		var want any
		d := json.NewDecoder(bytes.NewReader(document))
		d.UseNumber()
		if err := d.Decode(&want); err != nil || !reflect.DeepEqual(plain(v), want) || !bytes.Equal(v.JSON, bytes.TrimSpace(document)) {
			t.Errorf("got %v, want %v: %v", plain(v), want, err)
		}
	})
}

func TestErrors_HaveTheLineAndTheField(t *testing.T) {
	v, err := Parse([]byte("{\"a\": [0,\n {\"b\\u001b\":\n 7}]}"))
	if err != nil {
		t.Fatal(err)
	}
	_, malformed := Parse([]byte("{\n\"a\": x}"))
	_, deep := Parse([]byte(strings.Repeat("[", 300) + strings.Repeat("]", 300)))
	for _, c := range []struct {
		err  error
		line int
		want string
	}{
		{v.Get("a").Get("1").Members[0].Expected("a string"), 3, `field a[1]."b\x1b": expected a string, but found 7`},
		{v.Missing("c", "required"), 1, "field c: it is missing"},
		{malformed, 2, "not JSON"},
		{deep, 1, "200 levels"},
	} {
		if e, ok := errors.AsType[*Error](c.err); !ok || e.Line != c.line || !strings.Contains(e.Error(), c.want) {
			t.Errorf("got %#v, want %q in line %d", c.err, c.want, c.line)
		}
	}
}
