package planpages

import (
	"slices"
	"strings"
	"testing"

	"holdfast/internal/ops/display"
)

func FuzzFields(f *testing.F) {
	for _, seed := range []string{"", " ", "3", "0", "-1", "32768", "0,3", ",", "1,,2", "a=b\r\n\r\nc = d=e\n", "=b", "a=1\na=2", "a"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		blank := strings.TrimSpace(text) == ""
		if n, err := parseCount("n", text, 16); err == nil && ((n == -1) != blank || n == 0 || int64(int16(n)) != n) {
			t.Errorf("the count %q is %d", text, n)
		}
		if list, err := parsePartitions(text); err == nil {
			again, err := parsePartitions(display.Joined(list, ","))
			// an empty list would mean all partitions
			if err != nil || !slices.Equal(again, list) || (len(list) == 0) != blank {
				t.Errorf("the partitions %q are %v, and then %v: %v", text, list, again, err)
			}
		}
		settings, err := parseSettings(text)
		if err == nil && (len(settings) == 0) != blank {
			t.Errorf("the settings %q are %v", text, settings)
		}
		for key, value := range settings {
			again, err := parseSettings(key + "=" + *value)
			if err != nil || len(again) != 1 || *again[key] != *value {
				t.Errorf("%q=%q is read as %v: %v", key, *value, again, err)
			}
		}
	})
}
