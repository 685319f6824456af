package statelog_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/statelog"
	"holdfast/internal/protocol/kafka"
)

// state describes brokers 1 and 2, and five partitions that have a replica on both.
type state struct {
	second meta.Broker
	isr    []kafka.BrokerID // The first member leads.
	minISR int
}

func (s state) image(t *testing.T, epoch kafka.PartitionEpoch) *meta.Image {
	t.Helper()
	records := []meta.Record{&meta.Cluster{ID: kafka.ClusterID{1}, FeatureLevel: meta.FeatureLevelMax}}
	for i, b := range []meta.Broker{{}, s.second} {
		b.ID, b.Epoch, b.Starts = kafka.BrokerID(i+1), meta.EpochOfEntry, b.Starts+1
		b.Incarnation, b.Directories = kafka.UUID{byte(b.Starts)}, []kafka.DirectoryID{{byte(b.ID)}}
		records = append(records, &b)
	}
	records = append(records, &meta.TopicRecord{ID: kafka.TopicID{1}, Name: "t"})
	for i := range kafka.PartitionIndex(5) {
		records = append(records, &meta.PartitionRecord{TopicID: kafka.TopicID{1}, Index: i, Replicas: []kafka.BrokerID{2, 1},
			ISR: s.isr, Leader: s.isr[0], Directories: []kafka.DirectoryID{{2}, {1}}, MinISR: max(1, s.minISR), LowestMinISR: 1,
			TargetReplicas: 2, PartitionEpoch: epoch})
	}
	image, _, err := meta.Empty().Apply(kafka.Offset(epoch), records)
	if err != nil {
		t.Fatal(err)
	}
	return image
}

func TestSummary_SumsByBrokerAndWarnsOfWhatWasNotPlanned(t *testing.T) {
	both, one := []kafka.BrokerID{2, 1}, []kafka.BrokerID{1}
	whole, fenced := state{isr: both}, state{second: meta.Broker{Fenced: true}, isr: one}
	for name, x := range map[string]struct {
		from, to        state
		want            string
		lines, warnings int
		shrinks         int64
	}{
		"a kill":        {whole, fenced, "{ISR shrunk 2 the broker is fenced true} 5 [t/0 t/1 t/2]", 2, 1, 5},
		"a clean stop":  {whole, state{second: meta.Broker{ShuttingDown: true}, isr: one}, "begins a controlled shutdown 2", 3, 0, 5},
		"lag":           {whole, state{isr: one}, "the replica lags", 2, 1, 5},
		"below min ISR": {state{isr: both, minISR: 2}, state{isr: one, minISR: 2}, "writes are refused", 3, 2, 5},
		"a restart":     {fenced, state{second: meta.Broker{Fenced: true, Starts: 1}, isr: one}, "after a restart 2", 1, 0, 0},
		"a return":      {fenced, whole, "ISR expanded 2", 3, 0, 0},
		"no change":     {whole, whole, "", 0, 0, 0},
	} {
		var s statelog.Summary
		delta := meta.Difference(x.from.image(t, 0), x.to.image(t, 1))
		s.Add(delta)
		lines := s.Take()
		got := fmt.Sprint(lines)
		if !strings.Contains(got, x.want) || len(lines) != x.lines || strings.Count(got, "true") != x.warnings || s.Take() != nil {
			t.Errorf("%s: got %s, want %d lines with %d warnings and %q", name, got, x.lines, x.warnings, x.want)
		}
		if shrinks, _ := statelog.CountISRChanges(delta, 1); shrinks != x.shrinks {
			t.Errorf("%s: the leader counts %d ISR shrinks, want %d", name, shrinks, x.shrinks)
		}
	}
}
