package healthcheck_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/brokerfacts"
	"holdfast/internal/cluster/finding"
	"holdfast/internal/protocol/kafka"
)

func TestCanStop_WaitsOnlyForReplicasThatCatchUp(t *testing.T) {
	const act = "a replica on broker 5 has diverged, and does not catch up by itself: keep the data directory of broker 5"
	listing := func(topic string, count int) (d brokerfacts.DivergedReplicas) {
		for i := range count {
			d.Add(kafka.TopicPartition{Topic: topic, Partition: kafka.PartitionIndex(i)})
		}
		return d
	}
	for _, x := range []struct {
		name, replicas string
		diverged       brokerfacts.DivergedReplicas // of broker 5
		want           string
	}{
		{"the needed replica has diverged", "345", listing("t", 1), act},
		{"another replica is enough", "2345", listing("t", 1), "let broker 2 catch up (--wait)"},
		{"another partition has diverged", "345", listing("other", 1), "let broker 5 catch up (--wait)"},
		{"too many to list", "345", listing("other", 101), act},
		{"an older broker lists none", "345", brokerfacts.DivergedReplicas{}, act},
	} {
		c := fiveBrokers(x.replicas, "34", 2)
		c.Brokers[4].Checks, c.Brokers[4].Diverged = []finding.Finding{finding.Diverged.New("")}, x.diverged
		got := c.CanReplace(4)
		if len(got.Reasons) != 1 || len(got.Advice) != 1 || !strings.HasPrefix(got.Advice[0], x.want) {
			t.Errorf("%s: CanReplace = %+v, want one refusal with the advice %q", x.name, got, x.want)
		}
	}
}
