package clientregex

import (
	"regexp"
	"strings"
	"testing"
)

func TestCompile_MatchesWholeNames(t *testing.T) {
	for _, x := range []struct{ text, yes, no string }{
		{"a|ab", "ab", "abc"},
		{`\Qa.b`, "a.b", "axb"},
		{`\Qa.\Eb+`, "a.bb", "xa.b"},
		{`\\Q`, `\Q`, "Q"},
		{`\Qa\`, `a\`, "a"},
		{"(?i)orders-[a-zа-я]+-", "ORDERS-Я-", "orders-1-"},
		{`(?i)[\x00-\x{10ffff}]`, "a", "ab"},
		{strings.Repeat(`[B-\x{1e942}]`, 3), "BCD", "ABC"},
	} {
		re, err := Compile(x.text)
		if err != nil || !re.MatchString(x.yes) || re.MatchString(x.no) {
			t.Errorf("%s gives %v, %v", x.text, re, err)
		}
	}
}

func TestCompile_Refusals(t *testing.T) {
	for text, want := range map[string]string{
		"a)|(b":                      "RE2",
		`(\Qa)`:                      "RE2",
		strings.Repeat("a", 4097):    "may have 4096",
		strings.Repeat(".{1000}", 6): "steps",
		strings.Repeat(`\pL\PL`, 33): "classes",

		"(?i)" + strings.Repeat("[B-\U0001e942]", 500):           "ignores case",
		"(?si:" + strings.Repeat(`[^B-\x{00001E942}]`, 2) + ")":  "ignores case",
		"a(?i-s)[" + strings.Repeat("--\U0001e942", 2) + "]":     "ignores case",
		"(?i)" + strings.Repeat("[B-\ufffd]", 3) + "(unfinished": "ignores case", // rejected before parsing
	} {
		if _, err := Compile(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: %v, want %q", text, err, want)
		}
	}
}

// A compiled pattern matches a name exactly if the unanchored pattern's longest match covers the whole name.
func FuzzCompile(f *testing.F) {
	for _, seed := range []string{"orders-.*", `\Qa`, "a)|(b", "(a{10}){10}", "(?i)x|A", `(?i)-\x{`} {
		f.Add(seed, "a")
	}
	f.Fuzz(func(t *testing.T, text, name string) {
		whole, err := Compile(text)
		if err != nil {
			return
		}
		bare := regexp.MustCompile(text)
		bare.Longest()
		at := bare.FindStringIndex(name)
		if want := at != nil && at[1]-at[0] == len(name); whole.MatchString(name) != want {
			t.Fatalf("%q on %q: want %v", text, name, want)
		}
	})
}
