package brokertest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/ops"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/storage/compaction"
)

// Metadata fetches current metadata from a broker. It also requests the authorized operations, because the client
// would otherwise answer from its cache.
func Metadata(c *kgo.Client, topics ...string) (kadm.Metadata, error) {
	Settle()
	return kadm.NewClient(c).Metadata(kadm.WithAuthorizedOps(context.Background()), topics...)
}

// CreateTopic creates a topic with the default settings.
func (f *Cluster) CreateTopic(c *kgo.Client, name string, partitions int32, replicas int16) {
	f.T.Helper()
	if _, err := kadm.NewClient(c).CreateTopic(context.Background(), partitions, replicas, nil, name); err != nil {
		f.T.Fatalf("create %s: %v", name, err)
	}
}

// CreateOn creates a topic whose partitions all have the replicas `ids`.
func (f *Cluster) CreateOn(c *kgo.Client, name string, partitions int, minISR string, ids ...int32) {
	f.T.Helper()
	q := kmsg.NewPtrCreateTopicsRequest()
	x := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: &minISR}}}
	for i := range int32(partitions) {
		x.ReplicaAssignment = append(x.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: i, Replicas: ids})
	}
	q.Topics = []kmsg.CreateTopicsRequestTopic{x}
	if r := Request[*kmsg.CreateTopicsResponse](f.T, c, q).Topics[0]; r.ErrorCode != 0 {
		f.T.Fatalf("create %s: %d", name, r.ErrorCode)
	}
}

// SoftDelete deletes a topic, which can still be undeleted, and returns its id.
func SoftDelete(t *testing.T, c *kgo.Client, topic string) [16]byte {
	t.Helper()
	gone, err := kadm.NewClient(c).DeleteTopic(context.Background(), topic)
	if err != nil {
		t.Fatalf("delete %s: %v", topic, err)
	}
	c.PurgeTopicsFromClient(topic) // the client has cached the topic id
	return gone.ID
}

// UndeleteAs undeletes the topic with the given id under `name`.
func UndeleteAs(t *testing.T, c *kgo.Client, id [16]byte, name string) {
	t.Helper()
	x := kmsg.CreateTopicsRequestTopic{Topic: name}
	x.UnknownTags.Set(wire.UndeleteTag, id[:])
	q := &kmsg.CreateTopicsRequest{TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{x}}
	if p := Request[*kmsg.CreateTopicsResponse](t, c, q).Topics[0]; p.ErrorCode != 0 {
		t.Fatalf("undelete as %s: %v: %s", name, kafka.ErrorCode(p.ErrorCode), *p.ErrorMessage)
	}
}

// Leader waits until a partition has a leader, and returns it.
func (f *Cluster) Leader(c *kgo.Client, topic string, partition int32) *Broker {
	f.T.Helper()
	for range 200 {
		m, err := Metadata(c, topic)
		if err == nil {
			if p, ok := m.Topics[topic].Partitions[partition]; ok && p.Leader > 0 {
				return f.Brokers[p.Leader-1]
			}
		}
		<-time.After(50 * time.Millisecond)
	}
	f.T.Fatalf("%s-%d has no leader", topic, partition)
	return nil
}

// AwaitISR waits until a partition has a leader and `size` in-sync replicas.
func (f *Cluster) AwaitISR(c *kgo.Client, topic string, partition int32, size int) {
	f.T.Helper()
	began := time.Now()
	var last kadm.PartitionDetail
	for time.Since(began) < 30*time.Second {
		if m, err := Metadata(c, topic); err == nil {
			last = m.Topics[topic].Partitions[partition]
			if last.Leader > 0 && len(last.ISR) == size {
				return
			}
		}
		<-time.After(20 * time.Millisecond)
	}
	f.T.Fatalf("%s-%d has leader %d and the ISR %v, want %d members", topic, partition, last.Leader, last.ISR, size)
}

// Replicas returns the replicas of the topic's partition 0.
func (f *Cluster) Replicas(adm *kadm.Client, topic string) []int32 {
	m, err := adm.Metadata(kadm.WithAuthorizedOps(context.Background()), topic) // not from the cache
	if err != nil {
		return nil
	}
	return m.Topics[topic].Partitions[0].Replicas
}

// Reassign starts a reassignment of the topic's partition 0.
func (f *Cluster) Reassign(adm *kadm.Client, topic string, replicas ...int32) {
	f.T.Helper()
	var q kadm.AlterPartitionAssignmentsReq
	q.Assign(topic, 0, replicas)
	if r, err := adm.AlterPartitionAssignments(context.Background(), q); err != nil || r.Error() != nil {
		f.T.Fatal(err, r.Error())
	}
}

// Throttle limits the replication of the topic's partition 0 to `bytes` per second. `side` is "leader" or "follower".
func (f *Cluster) Throttle(adm *kadm.Client, side, topic string, bytes int) {
	f.T.Helper()
	ctx, ids, replicas := context.Background(), []int32{}, []string{}
	for _, b := range f.Brokers {
		ids, replicas = append(ids, int32(b.ID)), append(replicas, fmt.Sprintf("0:%d", b.ID))
	}
	if r, err := adm.AlterBrokerConfigs(ctx, SetConfigs(side+".replication.throttled.rate", fmt.Sprint(bytes)), ids...); err != nil ||
		r[0].Err != nil {
		f.T.Fatal(err, r)
	}
	if r, err := adm.AlterTopicConfigs(ctx, SetConfigs(side+".replication.throttled.replicas", strings.Join(replicas, ",")),
		topic); err != nil || r[0].Err != nil {
		f.T.Fatal(err, r)
	}
}

// WantRemovalRefused requests a reassignment of orders-0 to fewer replicas, and checks that it is refused to protect a
// replica that would be removed.
func (f *Cluster) WantRemovalRefused(c *kgo.Client, target ...int32) {
	f.T.Helper()
	var q kadm.AlterPartitionAssignmentsReq
	q.Assign("orders", 0, target)
	answers, err := kadm.NewClient(c).AlterPartitionAssignments(f.T.Context(), q)
	if a := answers["orders"][0]; err != nil || !errors.Is(a.Err, kerr.PolicyViolation) || !strings.Contains(a.ErrMessage, "--without") {
		f.T.Fatalf("the answer is %+v, %v", a, err)
	}
}

// ForceRemoveReplicas removes all replicas of orders-0 except `staying`, even if records are lost.
func (f *Cluster) ForceRemoveReplicas(c *kgo.Client, leader *Broker, staying ...int32) {
	f.T.Helper()
	if err := ops.ForceRemoveReplicas(context.Background(), c.Broker(int(leader.ID)), "orders", 0, staying); err != nil {
		f.T.Fatal(err)
	}
}

// AskCompaction sends broker 1 the request that `topic compact` sends for partition 0.
func AskCompaction(t *testing.T, c *kgo.Client, topic string, what, below int64) (report compaction.Report, code kafka.ErrorCode) {
	t.Helper()
	ours := wire.DeleteRecordsRequest{TimeoutMillis: 5000, Topics: []wire.DeleteRecordsRequestTopic{{Topic: topic,
		Partitions: []wire.DeleteRecordsRequestTopicPartition{{Offset: what, CompactBelow: below}}}}}
	q, answer := &kmsg.DeleteRecordsRequest{Version: 2}, wire.DeleteRecordsResponse{}
	if err := q.ReadFrom(ours.Append(nil, 2)); err != nil {
		t.Fatal(err)
	}
	reply, err := c.Broker(1).RetriableRequest(context.Background(), q)
	if err == nil {
		err = answer.Decode(reply.AppendTo(nil), 2)
	}
	if err != nil {
		t.Fatal(err)
	}
	p := answer.Topics[0].Partitions[0]
	_ = json.Unmarshal([]byte(p.Compaction), &report) // an error response has no report
	return report, kafka.ErrorCode(p.ErrorCode)
}
