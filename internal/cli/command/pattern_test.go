package command

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestMatching(t *testing.T) {
	all := []string{"a1", "a2", "b", "[x"}
	for names, want := range map[string]string{"a*": "a1 a2", "a2 a* a?": "a2 a1", "gone b* gone": "gone b", "[x [x": "[x",
		"c*": "no topic matches c*", "[y": `"[y" is not a valid pattern`} {
		chosen, err := Matching(strings.Fields(names), all, "topic")
		if err == nil && strings.Join(chosen, " ") != want || err != nil && !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v, %v, want %s", names, chosen, err, want)
		}
	}
}

// Matching must not be quadratic: comparing all pairs of 200,000 names would exceed the test timeout.
func TestMatching_ManyNames(t *testing.T) {
	all := make([]string, 200_000)
	for i := range all {
		all[i] = fmt.Sprint("t", i)
	}
	if chosen, err := Matching(append([]string{"t*"}, all...), all, "topic"); err != nil || !slices.Equal(chosen, all) {
		t.Errorf("%d names, %v", len(chosen), err)
	}
}
