package controller_test

import (
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

func TestRecoverPartitions_OfEqualLogsTheLaterStart(t *testing.T) {
	for _, x := range []struct {
		logs    []string
		trimmed int
		want    kafka.BrokerID
	}{
		{[]string{"2:0:5", "3:0:5"}, 0, 2},
		{[]string{"2:0:5", "3:0:5"}, 1, 3},
		{[]string{"2:0:6", "3:0:5"}, 1, 2}, // a longer log wins over a later log start offset
	} {
		w := newWorld(t, 3)
		w.mustDo(create(controller.NewTopic{Name: "a", Partitions: -1, ReplicationFactor: -1,
			Assignments: []controller.Assignment{{Brokers: []kafka.BrokerID{1, 2, 3}}}}))
		w.mustISR("a", 1)
		w.mustDo(change(meta.TopicResource("a"), controller.ConfigSet, "min.insync.replicas", "3")) // clears the ELR
		w.fence(1)
		var logs []controller.StartedLog
		for _, r := range parseReports(w, "a", x.logs) {
			logs = append(logs, controller.StartedLog{LogReport: r})
		}
		logs[x.trimmed].Start = 4
		w.mustDo(controller.RecoverPartitions{Reports: controller.LaterStartsFirst(logs)})
		if got := w.first("a").Leader; got != x.want {
			t.Errorf("%+v: broker %d leads", x, got)
		}
	}
}
