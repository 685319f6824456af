package controller_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// TestMinISR_OfAFileIsADefault: topics with fewer copies take writes, those that are there
// and new ones, the internal topic of groups too. What is set on a topic is literal.
func TestMinISR_OfAFileIsADefault(t *testing.T) {
	w := newWorld(t, 3)
	w.mustDo(create(topic("old", 1, 1), topic("wide", 1, 3)))
	c, _, err := config.Load(config.Sources{File: []config.Setting{{Key: "min.insync.replicas", Value: "3"}}})
	if err != nil {
		t.Fatal(err)
	}
	w.config = c
	w.join(registration(1, 2))
	reply := w.mustDo(create(topic("__consumer_offsets", 1, 1, "cleanup.policy", "compact")))
	if !strings.Contains(reply.Topics[0].Warning, "1 is used instead") {
		t.Errorf("warning %q", reply.Topics[0].Warning)
	}
	for name, want := range map[string]int{"old": 1, "wide": 3, "__consumer_offsets": 1} {
		if got := w.first(name).MinISR; got != want {
			t.Errorf("%s: min ISR %d, want %d", name, got, want)
		}
	}
	refused, err := w.do(create(topic("own", 1, 1, "min.insync.replicas", "2")))
	if err != nil || refused.Topics[0].Code != kafka.ErrInvalidConfig {
		t.Errorf("set on the topic: %+v %v", refused.Topics, err)
	}
	// The same default, set for the cluster while it runs.
	w.mustDo(change(meta.ClusterResource(), controller.ConfigSet, "min.insync.replicas", "2"))
	if got := w.first("old").MinISR*10 + w.first("wide").MinISR; got != 12 {
		t.Errorf("after the cluster's default became 2: %d", got)
	}
}
