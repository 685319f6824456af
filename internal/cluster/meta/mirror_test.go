package meta_test

import (
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func mirrorSamples() map[string]meta.Record {
	return map[string]meta.Record{
		"link": &meta.Link{Name: "old", Source: "MkU3OEVBNTcwNTJENDM2Qk", Throttle: 1 << 20, Pattern: `shop\..*`, Since: 1234567890123,
			Rounds: 300, RoundAt: 1234567899999, Listed: 2},
		"remove-link": &meta.RemoveLink{Name: "old"},
		"mirror": &meta.Mirror{ID: kafka.TopicID{1}, Link: "old", SourceID: kafka.TopicID{2}, Phase: meta.Forced, WasCompacted: true,
			Ends: []kafka.Offset{100, kafka.NoOffset}, Skip: 1000, Diverged: []meta.Divergence{{Partition: 1, At: 90,
				Reason: "another record"}}},
	}
}

func TestMirror_InTheImage(t *testing.T) {
	samples := mirrorSamples()
	golden(t, "mirror", samples)
	below, _ := mustApply(t, baseImage(t), 1, &meta.FeatureLevelRecord{Level: meta.LevelMirrors - 1})
	if _, _, err := below.Apply(2, []meta.Record{samples["link"]}); err == nil {
		t.Error("a link does not wait for its level")
	}
	i, _ := mustApply(t, below, 2, &meta.FeatureLevelRecord{Level: meta.LevelMirrors}, samples["link"])
	if restored, _ := mustApply(t, meta.Empty(), 2, i.Records()...); *restored.Link("old") != *i.Link("old") {
		t.Error("a snapshot loses the link")
	}
	if i, _ = mustApply(t, i, 3, samples["remove-link"]); i.Link("old") != nil {
		t.Error("it is not removed")
	}
}
