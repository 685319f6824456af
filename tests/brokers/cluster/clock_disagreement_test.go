package cluster_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/tests/harness/brokertest"
)

// An offset with its own retention time is overdue before deletion is paused, and is kept only because the group
// has a member. It must survive the pause after the member leaves.
func TestOffsets_APauseKeepsThoseWithARetentionOfTheirOwn(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 75, Settings: []string{"offsets.retention.check.interval.ms", "5000",
			"offsets.topic.num.partitions", "1"}})
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 4) // the last version with a retention time field
		c := f.Client(kgo.MaxVersions(versions))
		f.CreateTopic(c, "orders", 1, 1)
		f.CommitOffset(c, "g", "orders", 0)
		commit := kmsg.NewPtrOffsetCommitRequest()
		commit.Group, commit.RetentionTimeMillis = "g", 10_000
		commit.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{}}}}
		if got, err := commit.RequestWith(t.Context(), c); err != nil || got.Topics[0].Partitions[0].ErrorCode != 0 {
			t.Fatalf("commit: %+v, %v", got, err)
		}
		member := f.Client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
		<-time.After(30 * time.Second)
		adm := kadm.NewClient(c)
		for _, step := range []struct {
			pause  kadm.IncrementalOp
			topics int
		}{{kadm.SetConfig, 1}, {kadm.DeleteConfig, 0}} {
			change := []kadm.AlterConfig{{Op: step.pause, Name: config.DeletionPausedKey, Value: new("true")}}
			set, err := adm.AlterBrokerConfigs(t.Context(), change)
			if err != nil || set[0].Err != nil {
				t.Fatalf("pause: %+v, %v", set, err)
			}
			if step.pause == kadm.SetConfig {
				member.Close()
			}
			<-time.After(20 * time.Second)
			// fetching a deleted group may return an error
			if got, _ := adm.FetchOffsets(t.Context(), "g"); len(got) != step.topics {
				t.Fatalf("the group has %+v, want offsets of %d topics", got, step.topics)
			}
		}
	})
}

func TestClock_OfTwoTheCorrectLeaderGoesByItsOwnForRecords(t *testing.T) {
	const month = 30 * 24 * time.Hour
	for _, skew := range []time.Duration{month, -month} {
		brokertest.Bubble(t, func(t *testing.T) {
			f := brokertest.New(t, brokertest.Options{Brokers: 2, Seed: 76})
			wrong := &clock.Wall{}
			wrong.Set(skew)
			f.Brokers[1].Env.Clock = wrong
			f.StartAll()
			c := f.Client()
			for topic, settings := range map[string]map[string]*string{
				"checked": {"message.timestamp.before.max.ms": new("60000"), "message.timestamp.after.max.ms": new("60000")},
				"dated":   {"message.timestamp.type": new("LogAppendTime")},
			} {
				if _, err := kadm.NewClient(c).CreateTopic(t.Context(), 2, 2, settings, topic); err != nil {
					t.Fatal(err)
				}
				<-time.After(5 * time.Second) // until both brokers know the median time
				r := &kgo.Record{Topic: topic}
				if f.Leader(c, topic, 0) != f.Brokers[0] {
					r.Partition = 1
				}
				if err := c.ProduceSync(t.Context(), r).FirstErr(); err != nil {
					t.Errorf("the other clock is off by %v: %s: %v", skew, topic, err)
					continue
				}
				later, err := kadm.NewClient(c).ListOffsetsAfterMilli(t.Context(), 0, topic)
				if got, _ := later.Lookup(topic, r.Partition); err != nil || time.Since(time.UnixMilli(got.Timestamp)).Abs() > time.Minute {
					t.Errorf("the other clock is off by %v: %s has %+v, %v", skew, topic, got, err)
				}
			}
		})
	}
}
