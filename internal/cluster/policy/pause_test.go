package policy_test

import (
	"math"
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/policy"
	"holdfast/internal/config"
)

func TestCompactionPause_NamesEveryPauseOfInForce(t *testing.T) {
	plain, held := config.Default(), meta.Lifecycle{HeldUntil: 86_400_000}
	for _, c := range []struct {
		broker *config.Broker
		topic  meta.Topic
		want   string
	}{
		{plain, meta.Topic{}, ""},
		{plain, meta.Topic{Configs: map[string]string{"min.compaction.lag.ms": "9", "max.compaction.lag.ms": "5"}}, ""},
		{plain, meta.Topic{Lifecycle: held}, "paused until 1970-01-02T00:00:00Z"},
		{plain, meta.Topic{Lifecycle: meta.Lifecycle{Deleted: &meta.Deletion{}}}, "the topic is deleted"},
		{plain, meta.Topic{Configs: map[string]string{"retention.ms": "soon"}}, "retention.ms"},
		{plain.InForce(map[string]string{config.DeletionPausedKey: "true"}, nil), meta.Topic{Lifecycle: held},
			"paused: deletion.paused=true"},
	} {
		got, _ := policy.CompactionPause(c.broker, &c.topic)
		settings, _ := policy.InForce(c.broker, &c.topic)
		if isPaused := settings.MinCompactionLagMs == math.MaxInt64; isPaused != (got != "") || !strings.Contains(got, c.want) {
			t.Errorf("pause = %q with a lag of %d, want %q", got, settings.MinCompactionLagMs, c.want)
		}
	}
}
