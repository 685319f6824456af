package scan

import "testing"

func TestParseValue_FindsTheEscapesOfJSON(t *testing.T) {
	for _, c := range []struct {
		typed, stored string
		found         bool
	}{
		{"Müller", `{"name": "Müller"}`, true},
		{"Müller", `{"name": "M\u00fcller"}`, true},
		{"Müller", `{"name":"M\u00FCller"}`, true},
		{`"name": "Müller"`, `{"name": "M\u00fcller"}`, true},
		{`"name": "Ada"`, `{"name":"Ada"}`, true},
		{`"a": { "name": "Müller, J", "b": [ 1, 2 ] }`, `{"a":{"name":"M\u00fcller, J","b":[1,2]}}`, true},
		{`name": "Ada L`, `{"name":"Ada L"}`, true},
		{`"name": "A da"`, `{"name":"Ada"}`, false},
		{"a, b", "a,b", false},
		{"😀", `"\ud83d\ude00"`, true},
		{"Müller", `"m\u00fcller"`, false},
		{"Müller", `"M\u00f6ller"`, false},
		{"\xff", `"\ufffd"`, false},
	} {
		if got := ParseValue(c.typed).isIn([]byte(c.stored)); got != c.found {
			t.Errorf("%q in %s: %t, want %t", c.typed, c.stored, got, c.found)
		}
	}
	if ParseValue("") != nil || len(ParseValue("plain")) != 1 {
		t.Error("a search in ASCII has more forms than were typed")
	}
}
