package brokertest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/report"
)

// Voters returns the voters of the metadata quorum, or nil if no broker knows them.
func (f *Cluster) Voters(c *kgo.Client) []kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
	q := kmsg.NewDescribeQuorumRequest()
	q.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	got, err := q.RequestWith(context.Background(), c)
	if err != nil || len(got.Topics) == 0 || len(got.Topics[0].Partitions) == 0 {
		return nil
	}
	return got.Topics[0].Partitions[0].CurrentVoters
}

// AwaitVoters waits until the quorum has `size` voters, one of which has the directory id `with`.
func (f *Cluster) AwaitVoters(c *kgo.Client, size int, with kafka.DirectoryID) {
	f.T.Helper()
	last := ""
	for range 1500 {
		voters, has := f.Voters(c), false
		for _, v := range voters {
			has = has || kafka.DirectoryID(v.ReplicaDirectoryID) == with
		}
		if last = fmt.Sprint(voters); len(voters) == size && has {
			return
		}
		<-time.After(20 * time.Millisecond)
	}
	f.T.Fatalf("the voters are %s, want %d with directory %s", last, size, with)
}

// AwaitVoterIDs waits until exactly these brokers are the voters.
func (f *Cluster) AwaitVoterIDs(c *kgo.Client, want ...int32) {
	f.T.Helper()
	var got []int32
	for range 1500 {
		got = nil
		for _, v := range f.Voters(c) {
			got = append(got, v.ReplicaID)
		}
		if slices.Equal(got, want) {
			return
		}
		<-time.After(20 * time.Millisecond)
	}
	f.T.Fatalf("broker %v vote, want %v", got, want)
}

// SetVoters sets controller.voters. With an empty string, the cluster chooses its voters.
func (f *Cluster) SetVoters(c *kgo.Client, voters string) {
	f.T.Helper()
	change := kadm.AlterConfig{Op: kadm.DeleteConfig, Name: "controller.voters"}
	if voters != "" {
		change = kadm.AlterConfig{Op: kadm.SetConfig, Name: "controller.voters", Value: &voters}
	}
	got, err := kadm.NewClient(c).AlterBrokerConfigs(context.Background(), []kadm.AlterConfig{change})
	if err != nil || len(got) != 1 || got[0].Err != nil {
		f.T.Fatalf("name %q: %v", voters, fmt.Sprint(got, err))
	}
}

// ActiveOfThreeVoters checks that the quorum has three voters, and returns the active controller.
func ActiveOfThreeVoters(t *testing.T, f *Cluster) kafka.BrokerID {
	t.Helper()
	var s report.BrokerStatus
	_, body := f.Brokers[0].Get("/v1/status")
	if err := json.Unmarshal([]byte(body), &s); err != nil || len(s.Quorum.Voters) != 3 || s.Quorum.Leader == kafka.NoBroker {
		t.Fatalf("%v: %s", err, body)
	}
	return s.Quorum.Leader
}
