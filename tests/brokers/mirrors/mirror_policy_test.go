package mirrors_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/platform/vnet"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

var eagerTimers = []string{"log.cleaner.backoff.ms", "200", "log.retention.check.interval.ms", "1000"}

// putAtSource writes a record to the source's topic "kv", or a tombstone if `value` is nil, and waits half a
// second.
func putAtSource(s fixture.Sites, key string, value []byte) {
	s.T.Helper()
	c := s.Source.Client(kgo.DisableIdempotentWrite())
	defer c.Close()
	if err := c.ProduceSync(s.T.Context(), &kgo.Record{Topic: "kv", Key: []byte(key), Value: value}).FirstErr(); err != nil {
		s.T.Fatal(err)
	}
	<-time.After(500 * time.Millisecond)
}

func setAtSource(s fixture.Sites, topic, key, value string) {
	s.T.Helper()
	admin, change := kadm.NewClient(s.Source.Admin), []kadm.AlterConfig{{Name: key, Value: &value}}
	answers, err := admin.AlterTopicConfigs(s.T.Context(), change, topic)
	if err != nil || answers[0].Err != nil {
		s.T.Fatalf("set %s: %v, %v", key, answers, err)
	}
}

func startCompactedMirror(t *testing.T) fixture.Sites {
	s := fixture.StartSites(t, 1, 1, eagerTimers...)
	s.Topic("kv", 1, "cleanup.policy", "compact", "max.compaction.lag.ms", "500", "delete.retention.ms", "1000")
	s.Mirror("kv")
	return s
}

// A mirror learns of changed topic settings seconds after it gets the records. It must not compact records that
// were written after the source switched compaction off.
func TestMirror_CompactsOnlyUnderAPolicyThatTheSourceHasConfirmed(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startCompactedMirror(t)
		for range 4 {
			putAtSource(s, "a", []byte("old"))
		}
		polling.Within(time.Minute).Until(s.T, "the mirror is compacted", func() bool { return len(s.Target.Records("kv")) == 1 })
		rounds := s.Status().Rounds
		polling.Within(20*time.Second).Until(s.T, "the settings are read", func() bool { return s.Status().Rounds > rounds })
		setAtSource(s, "kv", "cleanup.policy", "delete")
		for range 30 {
			putAtSource(s, "b", []byte("every one counts"))
		}
		wantEqual(s, "kv", 31)
	})
}

// The link to the source is so slow that mirrors are created while a round is reading the source's settings. The
// new mirrors must keep their cleanup policy.
func TestMirror_CreatedWhileTheSourceIsAskedKeepsItsPolicy(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startCompactedMirror(t)
		names := brokertest.Numbers(0, 15)
		for _, name := range names {
			s.Topic(name, 1, "cleanup.policy", "compact")
		}
		s.Target.World.Network.SetLink(s.Target.Brokers[0].Host, s.Source.Brokers[0].Host, vnet.Link{Latency: 700 * time.Millisecond})
		for _, name := range names {
			s.Mirror(name)
		}
		<-time.After(30 * time.Second)
		for _, name := range names {
			if m := s.MirrorOf(name); m.WasCompacted || m.Settings["cleanup.policy"] != "compact" {
				t.Errorf("mirror %s has lost its policy for a while, and has %v", name, m.Settings)
			}
		}
	})
}

func TestCutover_ComparesATopicThatIsNoLongerCompacted(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startCompactedMirror(t)
		putAtSource(s, "a", []byte("deleted later"))
		s.AwaitEnd("kv", 1)
		s.Target.StopAll()
		putAtSource(s, "a", nil)
		polling.Within(5*time.Minute).Until(s.T, "the tombstone is gone", func() bool {
			putAtSource(s, "b", []byte("other"))
			return !strings.Contains(s.Source.Records("kv")[0], " a=")
		})
		setAtSource(s, "kv", "cleanup.policy", "delete")
		s.Target.StartAll()
		s.Verify() // verify waits until the mirror has caught up
		acceptAll(s)
		wantRefused(s, s.Plan(cutover.Promotion{}), cutover.Differs)
	})
}

// The records are older than the retention, but the source has kept them because the group "billing" has not
// consumed them. The promoted topics must keep them too.
func TestCutover_KeepsWhatTheSourceHasKeptForAGroup(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := fixture.StartSites(t, 1, 1, eagerTimers...)
		pause := []kadm.AlterConfig{{Name: config.DeletionPausedKey, Value: new("true")}}
		if _, err := kadm.NewClient(s.Source.Admin).AlterBrokerConfigs(t.Context(), pause); err != nil {
			t.Fatal(err)
		}
		for topic, position := range map[string]int64{"paused": 2, "named": 2, "read": 5} {
			s.Topic(topic, 1, "retention.ms", "10000")
			s.Write(topic, 0, 5)
			s.Source.SeekGroup("billing", topic, position)
		}
		setAtSource(s, "named", config.GroupsKey, "billing")
		s.Mirror("paused", "named", "read")
		<-time.After(20 * time.Second)
		if held := s.WantPromoted(cutover.Promotion{}).Held; !slices.Equal(held, []string{"named", "paused"}) {
			t.Errorf("held: %v", held)
		}
		<-time.After(20 * time.Second)
		brokertest.WantValues(t, s.Target.ReadAll("paused", 0, 5), brokertest.Numbers(0, 5))
		if got := s.MirrorOf("named").Settings[config.GroupsKey]; got != "billing" {
			t.Errorf("it waits for %q", got)
		}

		// A producer that still writes to the source recreates its topic there.
		if _, err := kadm.NewClient(s.Source.Admin).DeleteTopic(t.Context(), "read"); err != nil {
			t.Fatal(err)
		}
		s.Topic("read", 1)
		s.Source.Admin.PurgeTopicsFromClient("read")
		s.Write("read", 0, 2)
		polling.Within(time.Minute).Until(s.T, "its writes are named", func() bool {
			return slices.Equal(s.Status().Controller.Late, []mirrorcall.LateRange{{Topic: "read", To: 2}})
		})
	})
}
