package mirrorcall_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
)

var patterns = map[string]string{
	"orders":                      "orders",
	"orders, payments":            "orders payments",
	`shop\..*`:                    "shop.a",
	"*":                           "orders orders2 payments shop.a _schemas",
	"orders2{0,1}":                "orders orders2",
	"(?!orders2,_.*$)*":           "orders payments shop.a",
	"(?!(orders$)|[$)]$)orders.*": "orders2",
	"(?!orders$)":                 "refused",
	"(?!$).*":                     "refused",
	"":                            "refused",
	"a)|(b":                       "refused",
}

func chosen(text string) string {
	p, err := mirrorcall.ParsePattern(text)
	if err != nil {
		return "refused"
	}
	names := []string{"orders", "orders2", "payments", "shop.a", "_schemas", "__consumer_offsets", "__transaction_state"}
	return strings.Join(slices.DeleteFunc(names, func(name string) bool { return !p.Matches(name, mirrorsource.Topic{}) }), " ")
}

func TestPattern_ChoosesWholeNames(t *testing.T) {
	for text, want := range patterns {
		if got := chosen(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func FuzzPattern(f *testing.F) {
	for text := range patterns {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if got := chosen(text); strings.Contains(got, "__") {
			t.Errorf("%q chooses topics of the brokers: %s", text, got)
		}
	})
}
