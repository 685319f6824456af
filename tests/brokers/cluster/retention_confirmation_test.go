package cluster_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/logtest"
)

// isolateAndAlter cuts broker b off from the network, and then changes a topic setting through the other brokers.
func isolateAndAlter(f *brokertest.Cluster, b *brokertest.Broker, topic, key, value string) {
	f.T.Helper()
	f.World.Network.Partition([]string{b.Host}, append(f.OtherHosts(b), "client"), true)
	<-time.After(5 * time.Second) // until the broker is fenced and another broker leads the quorum
	c := f.Client(kgo.SeedBrokers(f.Brokers[int(b.ID)%len(f.Brokers)].Address()))
	defer c.Close()
	got, err := kadm.NewClient(c).AlterTopicConfigs(context.Background(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	if err != nil || got[0].Err != nil {
		f.T.Fatalf("set %s: %+v, %v", key, got, err)
	}
}

func rejoin(f *brokertest.Cluster, b *brokertest.Broker) {
	f.World.Network.Partition([]string{b.Host}, append(f.OtherHosts(b), "client"), false)
}

// An isolated leader has not learned that retention.ms was raised. It must delete nothing under the old value,
// because the followers would adopt its log start offset when it leads again.
func TestRetention_ADeposedLeaderWaitsForTheController(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 71, Settings: []string{"log.retention.check.interval.ms", "1000"}})
		for _, b := range f.Brokers {
			b.Log = &logtest.Buffer{}
		}
		f.StartAll()
		c := f.Client()
		for _, topic := range []string{"raised", "unchanged"} {
			settings := map[string]*string{"retention.ms": new("20000")}
			if _, err := kadm.NewClient(c).CreateTopic(context.Background(), 1, 3, settings, topic); err != nil {
				t.Fatal(err)
			}
			f.Produce(c, topic, 0, 0, 3)
		}
		old := f.Leader(c, "raised", 0)
		isolateAndAlter(f, old, "raised", "retention.ms", "-1")
		<-time.After(30 * time.Second)
		rejoin(f, old)
		<-time.After(15 * time.Second)
		for _, b := range f.Brokers {
			if got := b.Pairs("raised-0"); len(got) != 3 {
				t.Errorf("broker %d has %v of the topic that keeps everything", b.ID, got)
			}
		}
		starts, err := kadm.NewClient(c).ListStartOffsets(context.Background(), "unchanged")
		if start, _ := starts.Lookup("unchanged", 0); err != nil || start.Offset != 3 {
			t.Errorf("the other topic starts at %+v, %v", start, err)
		}
		if !strings.Contains(old.Log.String(), "retention deletes nothing until the next check") {
			t.Error("the log does not say why nothing was deleted")
		}
	})
}

func TestCompaction_AReplicaThatIsCutOffWaitsForTheController(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		k := fixture.StartCompacted(t)
		lags := []kadm.AlterConfig{{Name: "min.compaction.lag.ms", Value: new("40000")},
			{Name: "max.compaction.lag.ms", Value: new("40000")}}
		if got, err := kadm.NewClient(k.Admin).AlterTopicConfigs(context.Background(), lags, "kv"); err != nil || got[0].Err != nil {
			t.Fatal(got, err)
		}
		k.Put("a=1", "a=2", "b=1")
		away := k.Brokers[int(k.Leader(k.Admin, "kv", 0).ID)%3]
		isolateAndAlter(k.Cluster, away, "kv", "cleanup.policy", "delete")
		<-time.After(40 * time.Second)
		rejoin(k.Cluster, away)
		<-time.After(15 * time.Second)
		if got := away.Pairs("kv-0"); !slices.Equal(got, []string{"a=1", "a=2", "b=1"}) {
			t.Errorf("it has %v of a topic that is not compacted any more", got)
		}
	})
}

// The group is loaded while offsets are retained for one minute. Later changes of the settings must still apply to
// the group's offsets.
func TestOffsets_ExpireByTheNewestSettings(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 74, Settings: []string{"offsets.retention.minutes", "1",
			"offsets.retention.check.interval.ms", "5000", "offsets.topic.num.partitions", "1"}})
		c := f.Client()
		f.CreateTopic(c, "orders", 1, 3)
		f.CommitOffset(c, "idle", "orders", 2)
		adm := kadm.NewClient(c)
		want := func(topics int, after time.Duration, when string) {
			<-time.After(after)
			// fetching a deleted group may return an error
			if got, _ := adm.FetchOffsets(t.Context(), "idle"); len(got) != topics {
				t.Fatalf("%s the group has %+v", when, got)
			}
		}
		pause := func(op kadm.IncrementalOp) {
			set, err := adm.AlterBrokerConfigs(t.Context(),
				[]kadm.AlterConfig{{Op: op, Name: config.DeletionPausedKey, Value: new("true")}})
			if err != nil || set[0].Err != nil {
				t.Fatalf("pause: %+v, %v", set, err)
			}
		}
		other := f.Brokers[int(f.Coordinator(c, "idle").ID)%3]
		other.BootWith(0, func() { other.Settings = []config.Setting{brokertest.Setting("offsets.retention.minutes", "2")} })
		want(1, 80*time.Second, "when another broker's file says two minutes")
		pause(kadm.SetConfig)
		want(1, time.Minute, "while deletion is paused")
		pause(kadm.DeleteConfig)
		want(0, 10*time.Second, "after the pause")
	})
}
