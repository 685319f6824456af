package groups

import (
	"fmt"
	"strings"
	"testing"
)

func TestOffsetsOfGroup(t *testing.T) {
	for _, c := range []struct{ group, text, want string }{
		{"pay", "pay,shop,0,1200\naudit,shop,0,2900\n", "map[shop:map[0:1200]]"},
		{"pay", "audit,shop,0,2900\naudit,shop,1,7\npay,shop,0,1200\n", "map[shop:map[0:1200]]"},
		{"pay", "GROUP;TOPIC;PARTITION;OFFSET\r\n\"pay\";\"shop\";0;5;;\r\n# pay,shop,1,6\n", "map[shop:map[0:5]]"},
		{"pay", "shop,0,5\nshop,0,5\nshop,1,6", "map[shop:map[0:5 1:6]]"},
		{"pay", "\"eu,pay\",shop,0,9\npay|,shop,0,8\n\" pay\",shop,0,7\npay,shop,0,5", "map[shop:map[0:5]]"},
		{`a,"b`, `"a,""b",shop,0,5`, "map[shop:map[0:5]]"},
		{"#1", "#1,shop,0,5\n#2,shop,0,9", "map[shop:map[0:5]]"},
		{"pay", "audit,shop,0,2900", "no row of group pay, only of others, such as audit"},
		{"pay", "shop,0,5\npay,shop,0,9", "line 2: offset 9 for partition 0 of shop, and an earlier line has 5"},
		{"pay", "shop,0", "line 1: expected"},
		{"pay", "pay,shop,0,5\naudit,shop,0,x", "line 2: partition and offset"},
	} {
		found, err := offsetsOfGroup(c.text, c.group, t.Logf)
		if got := fmt.Sprint(found, err); !strings.Contains(got, c.want) {
			t.Errorf("%q of %q: %s, want %s", c.group, c.text, got, c.want)
		}
	}
}

// No input causes a panic, and another group's row is never used, whatever the two groups are named.
func FuzzOffsetsOfGroup(f *testing.F) {
	f.Add("pay", "eu,pay")
	f.Add(`"`, `""`)
	f.Fuzz(func(t *testing.T, own, other string) {
		_, _ = offsetsOfGroup(other, own, t.Logf) // only checks that the call does not panic
		if own == other || own == "" || other == "" || strings.Contains(own+other, "\n") {
			return
		}
		quoted := func(group string) string { return `"` + strings.ReplaceAll(group, `"`, `""`) + `"` }
		found, err := offsetsOfGroup(quoted(own)+",t,0,5\n"+quoted(other)+",t,0,9\n", own, t.Logf)
		if err != nil || found["t"][0] != 5 {
			t.Errorf("%v, %v", found, err)
		}
	})
}
