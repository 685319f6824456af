package cutover

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/copying/mirrorsource"
)

func TestSlipsInAPatternAreNamed(t *testing.T) {
	cluster := mirrorsource.Cluster{Topics: map[string]mirrorsource.Topic{"orders": {}, "shop": {}, "shop.carts": {},
		"__consumer_offsets": {}}}
	for pattern, want := range map[string]string{
		`orders, shop\..*,`: "",
		"*":                 "",
		"(orders,shop)":     "",
		"shop{1,2}":         "",
		"shop*,shop.carts":  "",
		"orders,paymnts":    `"paymnts" matches no topic at the source`,
		"x\\.\x1b":          `"x\\.\x1b" matches no topic at the source`,
		`x\..*`:             `"x\..*" matches no topic at the source`,
		"orders,shop*":      `"shop*" is a regular expression, not a glob: write 'shop.*' to get shop.carts`,
		"ord*":              `"ord*" matches no topic at the source. It is a regular expression, not a glob: write 'ord.*' to get orders`,
	} {
		c, err := ParseSelector(pattern)
		if got := strings.Join(c.patternWarnings(cluster), "\n"); err != nil || got != want {
			t.Errorf("%q: %s, %v; want %s", pattern, got, err, want)
		}
	}
}

func TestASampleIsBoundedAndCountsAll(t *testing.T) {
	s := sampleOf(make([]string, 1000))
	if shown := strings.Count(s.String(), ",") + 1; len(s.First) != sampleMax ||
		!strings.HasSuffix(s.String(), fmt.Sprintf(" and %d more", 1000-shown)) {
		t.Errorf("%d names: %s", len(s.First), s)
	}
}
