package brokers_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
)

// isolateAndAlter cuts broker b off from the network, and then changes a topic setting through the other brokers.
func (f *flock) isolateAndAlter(b *box, topic, key, value string) {
	f.t.Helper()
	f.world.Network.Partition([]string{b.host}, append(f.others(b), "client"), true)
	<-time.After(5 * time.Second) // until the broker is fenced and another broker leads the quorum
	c := f.client(kgo.SeedBrokers(f.boxes[int(b.id)%len(f.boxes)].address()))
	defer c.Close()
	got, err := kadm.NewClient(c).AlterTopicConfigs(context.Background(), []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	if err != nil || got[0].Err != nil {
		f.t.Fatalf("set %s: %+v, %v", key, got, err)
	}
}

func (f *flock) rejoin(b *box) {
	f.world.Network.Partition([]string{b.host}, append(f.others(b), "client"), false)
}

// An isolated leader has not learned that retention.ms was raised. It must delete nothing under the old value,
// because the followers would adopt its log start offset when it leads again.
func TestRetention_ADeposedLeaderWaitsForTheController(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		f := newFlock(t, 71, 3, "log.retention.check.interval.ms", "1000")
		for _, b := range f.boxes {
			b.said = &journal{}
		}
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		for _, topic := range []string{"raised", "unchanged"} {
			settings := map[string]*string{"retention.ms": new("20000")}
			if _, err := kadm.NewClient(c).CreateTopic(context.Background(), 1, 3, settings, topic); err != nil {
				t.Fatal(err)
			}
			f.produce(c, topic, 0, 0, 3)
		}
		old := f.leader(c, "raised", 0)
		f.isolateAndAlter(old, "raised", "retention.ms", "-1")
		<-time.After(30 * time.Second)
		f.rejoin(old)
		<-time.After(15 * time.Second)
		for _, b := range f.boxes {
			if got := b.pairs("raised-0"); len(got) != 3 {
				t.Errorf("broker %d has %v of the topic that keeps everything", b.id, got)
			}
		}
		starts, err := kadm.NewClient(c).ListStartOffsets(context.Background(), "unchanged")
		if start, _ := starts.Lookup("unchanged", 0); err != nil || start.Offset != 3 {
			t.Errorf("the other topic starts at %+v, %v", start, err)
		}
		if !strings.Contains(old.said.String(), "retention deletes nothing until the next check") {
			t.Error("the log does not say why nothing was deleted")
		}
	})
}

func TestCompaction_AReplicaThatIsCutOffWaitsForTheController(t *testing.T) {
	bubble(t, func(t *testing.T) {
		k := newCompactedRig(t, 0)
		defer k.close()
		lags := []kadm.AlterConfig{{Name: "min.compaction.lag.ms", Value: new("40000")},
			{Name: "max.compaction.lag.ms", Value: new("40000")}}
		if got, err := kadm.NewClient(k.c).AlterTopicConfigs(context.Background(), lags, "kv"); err != nil || got[0].Err != nil {
			t.Fatal(got, err)
		}
		k.put("a=1", "a=2", "b=1")
		away := k.boxes[int(k.leader(k.c, "kv", 0).id)%3]
		k.isolateAndAlter(away, "kv", "cleanup.policy", "delete")
		<-time.After(40 * time.Second)
		k.rejoin(away)
		<-time.After(15 * time.Second)
		if got := away.pairs("kv-0"); !slices.Equal(got, []string{"a=1", "a=2", "b=1"}) {
			t.Errorf("it has %v of a topic that is not compacted any more", got)
		}
	})
}

// The group is loaded while offsets are retained for one minute. Later changes of the settings must still apply to
// the group's offsets.
func TestOffsets_ExpireByTheNewestSettings(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 74, 3, "offsets.retention.minutes", "1", "offsets.retention.check.interval.ms", "5000",
			"offsets.topic.num.partitions", "1")
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.commitOffset(c, "idle", "orders", 2)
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
		other := f.boxes[int(f.coordinator(c, "idle").id)%3]
		other.bootWith(0, func() { other.extra = []config.Setting{setting("offsets.retention.minutes", "2")} })
		want(1, 80*time.Second, "when another broker's file says two minutes")
		pause(kadm.SetConfig)
		want(1, time.Minute, "while deletion is paused")
		pause(kadm.DeleteConfig)
		want(0, 10*time.Second, "after the pause")
	})
}
