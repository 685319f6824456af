package avsc_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/protocol/avsc"
)

func TestCheckSuccessor_KeepsOldFlawsAndGainsNone(t *testing.T) {
	flawed := field("a", `"string","default":null`) + "," + field("b-c", enum(`["A"],"default":"Z"`))
	for _, c := range []struct{ fields, want string }{
		{flawed + "," + field("d", `"int","default":0`), ""},
		{field("a", `"string"`), ""},
		{flawed + "," + field("d", `"string","default":null`), `in "R.d": the default is null`},
		{flawed + "," + field("d-e", `"int"`), `"d-e" is not a valid name`},
		{field("a", `"string","default":1`), `in "R.a": the default is not a value`},
	} {
		err := avsc.CheckSuccessor(source(record("R", flawed)), source(record("R", c.fields)))
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", c.fields, err, c.want)
		}
	}
}

func wantWarning(t *testing.T, text string, got []string, want string) {
	t.Helper()
	if (got == nil) != (want == "") || len(got) > 1 || !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("%s: got %q, want %q", text, got, want)
	}
}

func TestDefaultWarnings_NameADefaultOfALaterBranch(t *testing.T) {
	for text, want := range map[string]string{
		holder(`["null","string"],"default":null`): "",
		holder(`["double","int"],"default":1`):     "",
		holder(`["string","null"]`):                "",
		holder(`["string","null"],"default":null`): `"R.a" is not a value of the union's first branch, string`,
		holder(`{"type":"array","items":` + record("S", field("b", `["null","R","int"],"default":1`)) + `}`): `"S.b"`,
	} {
		wantWarning(t, text, avsc.DefaultWarnings(parse(t, source(text))), want)
	}
}

func TestNamespaceWarnings_NameATypeWithoutAnAlias(t *testing.T) {
	writer := parse(t, source(holder(`["null",`+fixed(`"a.F"`)+`]`)))
	for name, want := range map[string]string{`"a.F"`: "", `"b.F","aliases":["a.F"]`: "", `"b.F"`: `fixed "a.F" is "b.F" in the reader`} {
		wantWarning(t, name, avsc.NamespaceWarnings(parse(t, source(holder(`["null",`+fixed(name)+`]`))), writer), want)
	}
}
