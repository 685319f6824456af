package cluster_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/tests/harness/brokertest"
)

// A cluster default that conflicts with one setting of a topic must not invalidate the topic's other settings. If
// it did, the default retention of one second would delete the records.
func TestPolicy_AContradictingDefaultDeletesNothing(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 3002, Settings: []string{"log.retention.check.interval.ms", "1000",
			config.RetentionMsKey, "1000"}})
		c := f.Client()
		adm := kadm.NewClient(c)
		settings := map[string]*string{"retention.ms": new("-1"), "min.compaction.lag.ms": new("86400000")}
		if _, err := adm.CreateTopic(t.Context(), 1, 1, settings, "t"); err != nil {
			t.Fatal(err)
		}
		f.Produce(c, "t", 0, 0, 10)
		brokertest.AlterCluster(t, adm, config.MaxCompactionLagKey, "3600000")
		if start := startOfT(f, c); start != 0 {
			t.Errorf("the topic that keeps everything begins at %d", start)
		}
	})
}

// cleanup.policy=compact in one follower's config file must not compact that replica, because the follower would
// serve the compacted log when it becomes leader.
func TestPolicy_OneFileCompactsNoReplica(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 3003, Settings: []string{"log.cleaner.backoff.ms", "500"}})
		c := f.Client()
		all := []string{"a=1", "a=2"}
		for _, topic := range []string{"t", "compacted"} {
			settings := map[string]*string{"max.compaction.lag.ms": new("1000")}
			if topic == "compacted" {
				settings["cleanup.policy"] = new("compact")
			}
			if _, err := kadm.NewClient(c).CreateTopic(t.Context(), 1, 3, settings, topic); err != nil {
				t.Fatal(err)
			}
		}
		odd := f.Brokers[int(f.Leader(c, "t", 0).ID)%3]
		restartWith(f, c, []*brokertest.Broker{odd}, config.CleanupPolicyKey, "compact")
		for _, topic := range []string{"t", "compacted"} {
			for _, value := range []string{"1", "2"} {
				record := &kgo.Record{Topic: topic, Key: []byte("a"), Value: []byte(value)}
				if err := c.ProduceSync(t.Context(), record).FirstErr(); err != nil {
					t.Fatal(err)
				}
			}
		}
		<-time.After(20 * time.Second)
		if got := odd.Pairs("compacted-0"); !slices.Equal(got, all[1:]) {
			t.Fatalf("compaction has not run: %v", got)
		}
		if got := odd.Pairs("t-0"); !slices.Equal(got, all) {
			t.Errorf("the broker whose file says compact has %v", got)
		}
	})
}

// An isolated coordinator must not expire offsets without the controller's confirmation. It has the only replica of
// the offsets, so nothing else holds it back.
func TestOffsets_ACoordinatorThatIsCutOffWaitsForTheController(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 3004, Settings: []string{"offsets.retention.minutes", "1",
			"offsets.retention.check.interval.ms", "5000", "offsets.topic.num.partitions", "1", "offsets.topic.replication.factor", "1"}})
		c := f.Client()
		f.CreateTopic(c, "orders", 1, 3)
		f.CommitOffset(c, "idle", "orders", 2)
		away := f.Coordinator(c, "idle")
		f.World.Network.Partition([]string{away.Host}, append(f.OtherHosts(away), "client"), true)
		<-time.After(5 * time.Second) // until the broker is fenced and another broker leads the quorum
		other := f.Client(kgo.SeedBrokers(f.Brokers[int(away.ID)%3].Address()))
		brokertest.AlterCluster(t, kadm.NewClient(other), config.DeletionPausedKey, "true")
		<-time.After(80 * time.Second)
		rejoin(f, away)
		<-time.After(15 * time.Second)
		got, err := kadm.NewClient(other).FetchOffsets(t.Context(), "idle")
		if offset, _ := got.Lookup("orders", 0); err != nil || offset.At != 2 {
			t.Errorf("during a pause of deletion the group has %+v, %v", got, err)
		}
	})
}
