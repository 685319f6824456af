package plan

import (
	"testing"

	"holdfast/internal/config"
)

func TestUnreadGroups_OnlyAnOlderHoldfastIsUnchecked(t *testing.T) {
	holdfast := Settings{Values: map[string]string{config.AcksPolicyKey: "any"}}
	for name, c := range map[string]struct {
		isUntagged bool
		topic      Settings
		want       int
	}{"0.6.0": {true, holdfast, 1}, "later": {false, holdfast, 0}, "Kafka": {true, Settings{}, 0}} {
		var gaps Gaps
		if (&unreadGroups{isUntagged: c.isUntagged}).addOlderReleaseTo(&gaps, c.topic); len(gaps.Unchecked) != c.want {
			t.Errorf("%s: unchecked are %q, want %d", name, gaps.Unchecked, c.want)
		}
	}
}
