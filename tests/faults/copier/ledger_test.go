package copier_test

import (
	"maps"
	"slices"
	"testing"

	"holdfast/tests/faults/copier"
)

// Three transactions try to copy the same two records. The first is aborted, the second is committed, and the
// outcome of the third is unknown.
func TestJudge(t *testing.T) {
	var ledger copier.Ledger
	for _, outcome := range []copier.Outcome{copier.Aborted, copier.Committed, copier.Unknown} {
		ledger.SetOutcome(ledger.Begin(copier.Source{}, 2), outcome)
	}
	of := func(transaction int) (copies []copier.Copy) {
		for i := range int64(4) {
			copies = append(copies, copier.Copy{Topic: copier.Outputs[i%2], Source: copier.Source{Offset: i / 2}, Transaction: transaction})
		}
		return copies
	}
	for name, c := range map[string]struct {
		seen []copier.Copy
		want []copier.Finding
	}{
		"whole":                    {of(1), nil},
		"nothing":                  {nil, []copier.Finding{copier.Lost}},
		"a part":                   {of(1)[:3], []copier.Finding{copier.Lost, copier.Torn}},
		"another in its place":     {of(2), []copier.Finding{copier.Lost}},
		"the unanswered one too":   {slices.Concat(of(1), of(2)), []copier.Finding{copier.Doubled}},
		"the aborted one too":      {slices.Concat(of(0), of(1)), []copier.Finding{copier.Doubled, copier.ReadAborted}},
		"halves of two":            {slices.Concat(of(1)[:2], of(2)[2:]), []copier.Finding{copier.Torn}},
		"a record of it two times": {slices.Concat(of(1), of(1)[:1]), []copier.Finding{copier.Doubled}},
	} {
		if got := slices.Sorted(maps.Keys(ledger.Judge(c.seen, 1, 2))); !slices.Equal(got, c.want) {
			t.Errorf("%s: found %v, want %v", name, got, c.want)
		}
	}
}
