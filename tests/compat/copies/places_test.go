//go:build rig

package copies_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// cluster is a single broker of Kafka or Holdfast.
type cluster struct {
	addr   string
	client *kgo.Client
	admin  *kadm.Client
}

func connect(t *testing.T, addr string) *cluster {
	// OffsetFetch 10 has only topic ids, which the client fails to resolve if another goroutine prunes its metadata cache.
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 9)
	cl := rig.NewClient(t, addr, kgo.ManualFlushing(), kgo.MaxVersions(versions))
	return &cluster{addr: addr, client: cl, admin: kadm.NewClient(cl)}
}

// place has a topic for each history. The histories are written in the cluster `origin`, and read in `copy`.
type place struct {
	name         string
	origin, copy *cluster
}

// The names of the places.
const (
	onKafka         = "kafka"            // plain topics of Kafka, with which all other places are compared
	kafkaEvicted    = "kafka-evicted"    // only in Kafka's tiered storage
	original        = "original"         // plain topics of Holdfast
	evicted         = "evicted"          // only in Holdfast's store
	mirror          = "mirror"           // still being mirrored from Holdfast
	promoted        = "promoted"         // migrated from Kafka
	promotedEvicted = "promoted-evicted" // migrated from Kafka, and then evicted
	restored        = "restored"         // restored into another cluster
	attached        = "attached"         // evicted, and then restored into another cluster, which reads them from the store
)

func topicOf(place string, h history) string { return place + "." + h.name }

// setup is one Kafka cluster and two of Holdfast. The first mirrors from Kafka and makes backups. The second mirrors from
// the first, and restores its backups.
type setup struct {
	t             *testing.T
	first, second sites.Holdfast
	places        []place
}

func newSetup(t *testing.T) setup {
	both := []string{"log.retention.check.interval.ms=500", "log.cleaner.backoff.ms=500", "group.initial.rebalance.delay.ms=0",
		"offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2"}
	apache := sites.NewKafka(t, sites.Kafka{Release: sites.Kafka44, Set: slices.Concat(both, kafkaTiering(rig.TempDir(t)))})
	apache.Start()
	ours := slices.Concat(both, []string{"archive.url=" + rig.TempDir(t), "archive.settle.ms=400", "slow.broker.ms=0"})
	s := setup{t: t}
	s.first = sites.StartHoldfast(t, 1, slices.Concat(ours, sites.Link("kafka", apache.Addr()))...)
	s.second = sites.StartHoldfast(t, 1, slices.Concat(ours, sites.Link("first", s.first.Addr()))...)
	s.first.Do("archive", "init")
	// After a deletion, the first cluster's leader epochs differ from those of the other two.
	s.first.Do("topic", "create", "deleted")
	s.first.Do("topic", "delete", "deleted", "--yes")

	kafka, first, second := connect(t, apache.Addr()), connect(t, s.first.Addr()), connect(t, s.second.Addr())
	sites.Await(t, "Kafka's broker is unfenced", func() error {
		brokers, err := kafka.admin.ListBrokers(within(t))
		if len(brokers) == 0 {
			return fmt.Errorf("no broker is listed: %v", err)
		}
		return nil
	})
	s.places = []place{
		{onKafka, kafka, kafka}, {kafkaEvicted, kafka, kafka}, {original, first, first}, {evicted, first, first},
		{mirror, first, second}, {promoted, kafka, first}, {promotedEvicted, kafka, first},
		{restored, first, second}, {attached, first, second},
	}
	return s
}

// kafkaTiering returns the settings with which Kafka keeps evicted segments in a directory.
func kafkaTiering(dir string) []string {
	const metadataTopic = "rlmm.config.remote.log.metadata.topic."
	return []string{"remote.log.storage.system.enable=true", "rsm.config.dir=" + dir,
		"remote.log.storage.manager.class.name=org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
		"remote.log.metadata.manager.listener.name=PLAINTEXT", "remote.log.manager.task.interval.ms=1000",
		metadataTopic + "replication.factor=1", metadataTopic + "min.isr=1", metadataTopic + "num.partitions=1",
		"log.initial.task.delay.ms=500"}
}

func (s setup) place(name string) place {
	return s.places[slices.IndexFunc(s.places, func(p place) bool { return p.name == name })]
}

// each calls f for every topic.
func (s setup) each(f func(p place, h history, topic string)) {
	for _, p := range s.places {
		for _, h := range histories {
			f(p, h, topicOf(p.name, h))
		}
	}
}

// writeBeginnings creates the topics at their origins, and writes the offsets 0 and 1.
func (s setup) writeBeginnings() {
	s.each(func(p place, h history, topic string) {
		configs := map[string]string{"retention.ms": "-1"}
		maps.Copy(configs, h.configs)
		rig.CreateTopics(s.t, p.origin.client, rig.Topic{Name: topic, Partitions: 1, Configs: configs})
	})
	s.each(func(p place, _ history, topic string) { writer{s.t, p.origin, topic}.batch(0, 1) })
}

func (s setup) writeRests() {
	s.each(func(p place, h history, topic string) { h.rest(writer{s.t, p.origin, topic}) })
}

// makeCopies brings the records and the committed offsets of every place from its origin to where they are read.
func (s setup) makeCopies() {
	s.second.Do("mirror", "create", "first", "--topics", mirror+`\..*`, "--yes")
	s.first.Do("mirror", "create", "kafka", "--topics", promoted+".*", "--yes")
	s.first.Do("mirror", "promote", "kafka", "--idle", "1s", "--yes")
	move := []string{"mirror", "move-group", "--link", "first", "--yes"}
	for _, r := range readers {
		if r.reads(mirror) {
			move = append(move, groupOf(r, mirror))
		}
	}
	s.second.Do(move...)

	tiered := map[string]*cluster{kafkaEvicted: s.place(kafkaEvicted).copy, evicted: s.place(evicted).copy,
		promotedEvicted: s.place(promotedEvicted).copy, attached: s.place(attached).origin}
	s.evict(tiered)
	s.second.Do("archive", "restore", "--topic", restored+".*", "--topic", attached+".*", "--yes")
	s.each(func(p place, h history, topic string) {
		awaitOffset(s.t, p.copy.admin.ListCommittedOffsets, topic, h.end)
	})
	for _, h := range histories {
		awaitOffset(s.t, s.place(attached).copy.admin.ListLocalLogStartOffsets, topicOf(attached, h), h.end)
	}
}

// evict leaves no record of the places on the disks of the given clusters. Later records stay there.
func (s setup) evict(places map[string]*cluster) {
	for name, c := range places {
		s.alter(c, name, "cleanup.policy", "delete")
		s.alter(c, name, "remote.storage.enable", "true")
		s.alter(c, name, "local.retention.ms", "1000")
	}
	s.first.Do("archive", "point")
	for name, c := range places {
		for _, h := range histories {
			awaitOffset(s.t, c.admin.ListLocalLogStartOffsets, topicOf(name, h), h.end)
		}
		s.alter(c, name, "local.retention.ms", "86400000")
	}
}

// alter changes a setting of all topics of a place.
func (s setup) alter(c *cluster, place, key, value string) {
	for _, h := range histories {
		altered, err := c.admin.AlterTopicConfigs(within(s.t), []kadm.AlterConfig{{Name: key, Value: &value}}, topicOf(place, h))
		must(s.t, err)
		if a := altered[0]; a.Err != nil {
			s.t.Fatalf("set %s=%s on %s: %v: %s", key, value, a.Name, a.Err, a.ErrMessage)
		}
	}
}

// writeOneMore appends a record to every topic. A mirror gets it from its source.
func (s setup) writeOneMore() {
	s.each(func(p place, h history, topic string) {
		w := writer{s.t, p.copy, topic}
		if p.name == mirror {
			w.at = p.origin
		}
		w.batch(h.end)
	})
	s.each(func(p place, h history, topic string) {
		awaitOffset(s.t, p.copy.admin.ListCommittedOffsets, topic, h.end+1)
	})
}

// awaitOffset waits until `list` returns the wanted offset for the topic's partition.
func awaitOffset(t *testing.T, list func(context.Context, ...string) (kadm.ListedOffsets, error), topic string, want int64) {
	t.Helper()
	sites.Await(t, "ListOffsets for "+topic, func() error {
		listed, err := list(within(t), topic)
		if got := listed[topic][0]; err != nil || got.Err != nil || got.Offset != want {
			return fmt.Errorf("got offset %d, want %d: %v, %v", got.Offset, want, err, got.Err)
		}
		return nil
	})
}
