package controller_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// Contradictory settings are rejected. Brokers could then use none of the dynamic settings, and after a restart
// would not know the valid ones either.
func TestAlterConfigs_ContradictionsAreRefused(t *testing.T) {
	w := newWorld(t, 1)
	both := controller.AlterConfigs{Resources: []controller.ResourceChange{{Resource: meta.ClusterResource()}}}
	for _, kv := range [][2]string{{"log.cleaner.min.compaction.lag.ms", "10"}, {"log.cleaner.max.compaction.lag.ms", "5"}} {
		both.Resources[0].Changes = append(both.Resources[0].Changes, controller.ConfigChange{Key: kv[0], Value: &kv[1]})
	}
	if reply, err := w.do(both); err != nil || reply.Configs[0].Code != kafka.ErrInvalidConfig {
		t.Errorf("%+v %v", reply, err)
	}
	both.Resources[0].Changes = both.Resources[0].Changes[:1]
	w.mustDo(both)
}

// security.mode can be set only cluster-wide.
func TestSecurityMode_IsOfTheWholeCluster(t *testing.T) {
	observe := func(r meta.Resource) controller.AlterConfigs {
		return change(r, controller.ConfigSet, config.SecurityModeKey, config.SecurityObserve)
	}
	for name, c := range map[string]struct {
		command controller.AlterConfigs
		refusal string
	}{
		"the cluster": {observe(meta.ClusterResource()), ""},
		"one broker":  {observe(meta.BrokerResource(1)), "set it for all brokers"},
		"a mode of no sense": {change(meta.ClusterResource(), controller.ConfigSet, config.SecurityModeKey, "on"),
			"enforce"},
	} {
		w := newWorld(t, 1)
		reply, err := w.do(c.command)
		if err != nil && c.refusal == "" {
			t.Fatal(err)
		}
		got := reply.Configs[0]
		if got.Message == "" != (c.refusal == "") || !strings.Contains(got.Message, c.refusal) {
			t.Errorf("%s: %q, want %q", name, got.Message, c.refusal)
		}
		if got := config.SecurityMode(w.image.Config(meta.ClusterResource())); (got == config.SecurityObserve) != (c.refusal == "") {
			t.Errorf("%s: the mode is %q", name, got)
		}
	}
}
