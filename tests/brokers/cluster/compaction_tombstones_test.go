package cluster_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// Only the leader is asked to compact, and no setting triggers compaction on a follower. The tombstone must still
// be removed eventually, but not while a follower has the deleted value.
func TestCompaction_TombstonesWaitUntilAllHaveCompacted(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		k := fixture.StartCompacted(t)
		admin := kadm.NewClient(k.Admin)
		brokertest.AlterCluster(t, admin, "topic.delete.retention.ms", "0") // purge at once, so that the new topic gets the same directory
		if _, err := admin.DeleteTopic(context.Background(), "kv"); err != nil {
			t.Fatal(err)
		}
		k.CreateOn(k.Admin, "kv", 1, "2", 1, 2, 3) // broker 1 must lead, because AskCompaction sends to broker 1
		altered, err := admin.AlterTopicConfigs(context.Background(), []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact")},
			{Name: "delete.retention.ms", Value: new("60000")}}, "kv")
		if err != nil || altered[0].Err != nil {
			t.Fatal(err, altered)
		}
		k.Put("a=1", "b=1", "a", "b=2")
		away := k.Brokers[2]
		away.Kill(1)
		<-time.After(5 * time.Second)
		if _, code := brokertest.AskCompaction(t, k.Admin, "kv", wire.OffsetCompact, 4); code != 0 {
			t.Fatal(code)
		}
		<-time.After(50 * time.Second)
		k.Want("a", "b=2")
		k.StartAll()
		<-time.After(50 * time.Second) // the tombstone has expired on the other replicas, but not yet on the restarted replica
		k.Want("a", "b=2")
		<-time.After(20 * time.Second)
		k.Want("b=2")
	})
}
