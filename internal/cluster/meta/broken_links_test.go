package meta_test

import (
	"slices"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
)

func brokenLinksSample() meta.Record {
	return &meta.BrokenPeerLinks{Pairs: reach.Broken{{Low: 1, High: 2}, {Low: 2, High: 300}}}
}

func TestBrokenLinks_InTheImage(t *testing.T) {
	cutOff := &meta.Demotion{Broker: 2, Rank: meta.DemotedAsCutOff, Since: 1}
	golden(t, "reach", map[string]meta.Record{"broken-links": brokenLinksSample(), "cut-off": cutOff})
	below, _ := mustApply(t, baseImage(t), 1, &meta.FeatureLevelRecord{Level: meta.LevelShareGroups})
	for _, r := range []meta.Record{brokenLinksSample(), cutOff} {
		if _, _, err := below.Apply(2, []meta.Record{r}); err == nil {
			t.Errorf("%v does not wait for its level", r)
		}
	}
	i, delta := mustApply(t, below, 2, &meta.FeatureLevelRecord{Level: meta.LevelReach}, brokenLinksSample())
	if len(delta.Brokers()) != 2 || !slices.Equal(meta.Difference(below, i).Brokers(), delta.Brokers()) {
		t.Errorf("leaders would hear of %v", delta.Brokers())
	}
	if restored, _ := mustApply(t, meta.Empty(), 2, i.Records()...); !restored.BrokenPeerLinks().Has(2, 1) {
		t.Error("a snapshot loses them")
	}
	unordered := &meta.BrokenPeerLinks{Pairs: reach.Broken{{Low: 2, High: 3}, {Low: 1, High: 2}}}
	if _, err := meta.DecodeRecords(meta.AppendRecords(nil, []meta.Record{unordered})); err == nil {
		t.Error("links out of order are read")
	}
}
