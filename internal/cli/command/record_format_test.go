package command

import "testing"

// A translation replaces letters only, and leaves no verb that only kcat has.
func FuzzOfKcat(f *testing.F) {
	for format, want := range map[string]string{"%T %s": "%d %v", "%T %v": "%T %v", "%%s %S": "%%s %V", "%T{byte}%s": "%T{byte}%v",
		`x {"v":%s}`: `x {"v":%v}`, "%d{strftime[%T %S]}%s": "%d{strftime[%T %S]}%v", "%h{%v{hex}}%s%": "%h{%v{hex}}%v%"} {
		if got := OfKcat(format); got != want {
			f.Errorf("%q became %q; want %q", format, got, want)
		}
		f.Add(format)
	}
	f.Fuzz(func(t *testing.T, format string) {
		if got := OfKcat(format); len(got) != len(format) || HasVerb(got, "sS") {
			t.Errorf("%q became %q", format, got)
		}
	})
}
