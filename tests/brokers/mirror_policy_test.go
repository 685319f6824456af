package brokers_test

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
)

var eagerTimers = []string{"log.cleaner.backoff.ms", "200", "log.retention.check.interval.ms", "1000"}

// putAtSource writes a record to the source's topic "kv", or a tombstone if `value` is nil, and waits half a
// second.
func (s sites) putAtSource(key string, value []byte) {
	s.t.Helper()
	c := s.there.client(kgo.DisableIdempotentWrite())
	defer c.Close()
	if err := c.ProduceSync(s.t.Context(), &kgo.Record{Topic: "kv", Key: []byte(key), Value: value}).FirstErr(); err != nil {
		s.t.Fatal(err)
	}
	<-time.After(500 * time.Millisecond)
}

func (s sites) setAtSource(topic, key, value string) {
	s.t.Helper()
	admin, change := kadm.NewClient(s.there.admin), []kadm.AlterConfig{{Name: key, Value: &value}}
	answers, err := admin.AlterTopicConfigs(s.t.Context(), change, topic)
	if err != nil || answers[0].Err != nil {
		s.t.Fatalf("set %s: %v, %v", key, answers, err)
	}
}

func startCompactedMirror(t *testing.T) sites {
	s := startSites(t, 1, 1, eagerTimers...)
	s.topic("kv", 1, "cleanup.policy", "compact", "max.compaction.lag.ms", "500", "delete.retention.ms", "1000")
	s.mirror("kv")
	return s
}

// A mirror learns of changed topic settings seconds after it gets the records. It must not compact records that
// were written after the source switched compaction off.
func TestMirror_CompactsOnlyUnderAPolicyThatTheSourceHasConfirmed(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startCompactedMirror(t)
		for range 4 {
			s.putAtSource("a", []byte("old"))
		}
		s.here.within(time.Minute, "the mirror is compacted", func() bool { return len(s.here.records("kv")) == 1 })
		rounds := s.status().Rounds
		s.here.within(20*time.Second, "the settings are read", func() bool { return s.status().Rounds > rounds })
		s.setAtSource("kv", "cleanup.policy", "delete")
		for range 30 {
			s.putAtSource("b", []byte("every one counts"))
		}
		s.wantEqual("kv", 31)
	})
}

// The link to the source is so slow that mirrors are created while a round is reading the source's settings. The
// new mirrors must keep their cleanup policy.
func TestMirror_CreatedWhileTheSourceIsAskedKeepsItsPolicy(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startCompactedMirror(t)
		names := numbers(0, 15)
		for _, name := range names {
			s.topic(name, 1, "cleanup.policy", "compact")
		}
		s.here.world.Network.SetLink(s.here.boxes[0].host, s.there.boxes[0].host, vnet.Link{Latency: 700 * time.Millisecond})
		for _, name := range names {
			s.mirror(name)
		}
		<-time.After(30 * time.Second)
		for _, name := range names {
			if m := s.mirrorOf(name); m.WasCompacted || m.Settings["cleanup.policy"] != "compact" {
				t.Errorf("mirror %s has lost its policy for a while, and has %v", name, m.Settings)
			}
		}
	})
}

func TestCutover_ComparesATopicThatIsNoLongerCompacted(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startCompactedMirror(t)
		s.putAtSource("a", []byte("deleted later"))
		s.awaitEnd("kv", 1)
		s.here.stopAll()
		s.putAtSource("a", nil)
		s.there.within(5*time.Minute, "the tombstone is gone", func() bool {
			s.putAtSource("b", []byte("other"))
			return !strings.Contains(s.there.records("kv")[0], " a=")
		})
		s.setAtSource("kv", "cleanup.policy", "delete")
		s.here.startAll()
		s.verify() // verify waits until the mirror has caught up
		s.acceptAll()
		s.wantRefused(s.plan(cutover.Promotion{}), cutover.Differs)
	})
}

// The records are older than the retention, but the source has kept them because the group "billing" has not
// consumed them. The promoted topics must keep them too.
func TestCutover_KeepsWhatTheSourceHasKeptForAGroup(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startSites(t, 1, 1, eagerTimers...)
		pause := []kadm.AlterConfig{{Name: config.DeletionPausedKey, Value: new("true")}}
		if _, err := kadm.NewClient(s.there.admin).AlterBrokerConfigs(t.Context(), pause); err != nil {
			t.Fatal(err)
		}
		for topic, position := range map[string]int64{"paused": 2, "named": 2, "read": 5} {
			s.topic(topic, 1, "retention.ms", "10000")
			s.write(topic, 0, 5)
			s.there.seek("billing", topic, position)
		}
		s.setAtSource("named", config.GroupsKey, "billing")
		s.mirror("paused", "named", "read")
		<-time.After(20 * time.Second)
		if held := s.wantPromoted(cutover.Promotion{}).Held; !slices.Equal(held, []string{"named", "paused"}) {
			t.Errorf("held: %v", held)
		}
		<-time.After(20 * time.Second)
		wantValues(t, s.here.readAll("paused", 0, 5), numbers(0, 5))
		if got := s.mirrorOf("named").Settings[config.GroupsKey]; got != "billing" {
			t.Errorf("it waits for %q", got)
		}

		// A producer that still writes to the source recreates its topic there.
		if _, err := kadm.NewClient(s.there.admin).DeleteTopic(t.Context(), "read"); err != nil {
			t.Fatal(err)
		}
		s.topic("read", 1)
		s.there.admin.PurgeTopicsFromClient("read")
		s.write("read", 0, 2)
		s.here.within(time.Minute, "its writes are named", func() bool {
			return slices.Equal(s.status().Controller.Late, []mirrorcall.LateRange{{Topic: "read", To: 2}})
		})
	})
}
