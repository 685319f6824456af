//go:build rig

package mirror_test

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// write produces one batch of count records.
func write(t *testing.T, cl *kgo.Client, at place, value string, count int) {
	t.Helper()
	var records []*kgo.Record
	for i := range count {
		records = append(records, &kgo.Record{Topic: at.topic, Partition: at.partition, Value: fmt.Append(nil, value, i)})
	}
	must(t, cl.ProduceSync(within(t), records...).FirstErr())
}

// Kafka loses 50 acknowledged records in each of two partitions. New records then reuse all the lost offsets in one
// partition, and only some in the other. A third partition loses nothing. The mirror must keep the lost records.
func TestKafkaLosesRecordsInPowerCut(t *testing.T) {
	t.Parallel()
	began, disk := time.Now(), rig.NewDisk(t, 1024)
	rewritten, shorter, sound := place{plain, 0}, place{plain, 1}, place{plain, 2}
	kafka := sites.NewKafka(t, sites.Kafka{Release: sites.Kafka44})
	kafka.Places[0].DataDir = filepath.Join(disk.Path(), "data")
	kafka.Start()
	there := newClient(t, kafka.Addr())
	awaitBrokers(t, there, 1)
	must(t, rig.CreateTopic(within(t), admin(there), rig.Topic{Name: plain, Partitions: 3}))
	for _, at := range []place{rewritten, shorter, sound} {
		write(t, there, at, "flushed", 100)
	}
	here := sites.StartHoldfast(t, 3, sites.Link(old, kafka.Addr())...)
	here.Do("mirror", "create", old, "--topics", shop, "--yes")
	here.AwaitPartitions(old, "the first records are copied", func(_ string, p mirrorcall.Progress) bool { return p.End == 100 })

	must(t, disk.Sync())
	write(t, there, rewritten, "lost", 50)
	write(t, there, shorter, "lost", 50)
	want := read(t, there, plain)
	here.AwaitPartitions(old, "all is copied", func(_ string, p mirrorcall.Progress) bool { return p.End == 150 || p.Partition == 2 })
	must(t, disk.Cut())
	kafka.Kill(0)
	must(t, disk.Restore())
	kafka.Start()
	there = newClient(t, kafka.Addr())
	if left := read(t, there, plain).count(); left != 300 {
		t.Fatalf("Kafka has %d records after the power cut, want only the 300 that were flushed", left)
	}
	write(t, there, rewritten, "other", 80)
	write(t, there, shorter, "other", 20)
	write(t, there, sound, "other", 10)
	want[sound] = read(t, there, plain)[sound]

	stopped := func(_ string, p mirrorcall.Progress) bool {
		if int32(p.Partition) == sound.partition {
			return p.State == mirrorcall.Copying && p.End == 110
		}
		return p.State == mirrorcall.Diverged && p.End == 150
	}
	here.AwaitPartitions(old, "two partitions have diverged", stopped)
	here.AwaitOutput("diverged", "mirror", "status", old)
	here.AwaitOutput("diverged", "cluster", "health")
	here.Refuses("the only copy", "mirror", "promote", "--link", old, "--yes")
	here.KillAll()
	here.Start()
	here.AwaitPartitions(old, "they are still diverged", stopped)
	wantEqual(t, "the copy", read(t, newClient(t, here.Addr()), plain), want)
	here.Do("mirror", "promote", "--link", old, "--force", "--yes")
	wantEqual(t, "the promoted topic", read(t, newClient(t, here.Addr()), plain), want)
	rig.Record(t, rig.Result{What: "Apache Kafka lost 100 acknowledged records in a power cut, and the mirror kept them", Rounds: 1,
		Acknowledged: int64(want.count()), Seconds: time.Since(began).Seconds()})
}

// The mirror of a topic in Kafka 0.10's message format must pause, while another topic is still copied.
func TestOldMessageFormatPauses(t *testing.T) {
	t.Parallel()
	const ancient = "shop.ancient"
	began, kafka := time.Now(), sites.NewKafka(t, sites.Kafka{Release: sites.Kafka28})
	kafka.Start()
	there := rig.NewClient(t, kafka.Addr(), longTimeout, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite())
	awaitBrokers(t, there, 1)
	for name, configs := range map[string]map[string]string{ancient: {"message.format.version": "0.10.0"}, plain: nil} {
		must(t, rig.CreateTopic(within(t), admin(there), rig.Topic{Name: name, Partitions: 2, Configs: configs}))
		write(t, there, place{name, 0}, "", 1) // This message is shorter than a record batch header.
		write(t, there, place{name, 1}, "a compressed set of messages", 100)
	}
	here := sites.StartHoldfast(t, 1, sites.Link(old, kafka.Addr())...)
	here.Do("mirror", "create", old, "--topics", shop, "--yes")
	here.AwaitPartitions(old, "one topic pauses, and the other is copied", func(topic string, p mirrorcall.Progress) bool {
		if topic == plain {
			return p.State == mirrorcall.Copying && p.End > 0 && p.Lag() == 0
		}
		return p.State == mirrorcall.Paused && p.Problem.Cause == mirrorsource.OldFormat && p.End == 0
	})
	here.Refuses("before Kafka 0.11", "mirror", "promote", "--link", old, "--yes")
	wantEqual(t, "the neighbour", read(t, newClient(t, here.Addr()), plain), read(t, there, plain))
	rig.Record(t, rig.Result{What: "a topic with messages of Kafka 0.10 paused with its reason", Seconds: time.Since(began).Seconds()})
}
