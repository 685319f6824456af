package cluster_test

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logfile"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

func follower(k *fixture.CompactedCluster) *brokertest.Broker {
	return k.Brokers[int(k.Leader(k.Admin, "kv", 0).ID)%3]
}

// Every replica must end up with only the newest value of each key, and consumers must read those values.
func TestCompaction_EveryReplica(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		k := fixture.StartCompacted(t)
		k.Put("a=1", "b=1", "a=2", "c=1", "b", "c=2")
		k.Want("a=2", "c=2")
		brokertest.WantValues(t, k.ReadAll("kv", 0, 2), []string{"2", "2"})
	})
}

// Tombstones are kept while a replica is down. The replica returns in time, and must resume replication without
// copying the partition again.
func TestCompaction_TombstonesWaitForAReplica(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		k := fixture.StartCompacted(t)
		k.Put("a=1", "b=1")
		away := follower(k)
		away.Kill(1)
		k.Put("a", "b=2")
		k.Want("a", "b=2")
		k.StartAll()
		k.Put()
		k.Want("b=2")
		if text := away.Log.String(); strings.Contains(text, "copies its partition anew") {
			t.Errorf("the replica began anew:\n%s", text)
		}
	})
}

// A replica is down while a tombstone is written and removed. The replica must copy the partition again from the
// leader, which no longer has the tombstone, and must keep its old log until it is in sync.
func TestCompaction_ReplicaThatMissedATombstone(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		k := fixture.StartCompacted(t, "log.cleaner.replica.wait.ms", "3000", "log.retention.check.interval.ms", "20000")
		k.Put("a=1", "b=1")
		away := follower(k)
		away.Kill(1)
		k.Put("a", "b=2")
		k.Want("b=2")
		k.StartAll()
		k.AwaitISR(k.Admin, "kv", 0, 3)
		if kept := away.Files("", "-damaged"); len(kept) != 1 || !slices.Equal(away.Pairs(kept[0]), []string{"a=1", "b=1"}) {
			t.Errorf("the old copy is in %v", kept)
		}
		k.Put("c=1")
		k.Put()
		k.Want("b=2", "c=1")
		if kept := away.Files("", "-damaged"); len(kept) > 0 {
			t.Errorf("%v stays although the replica is in sync", kept)
		}
		if identity, err := logfile.ReadIdentity(away.Env.Disk, path.Join(brokertest.DataDir, "kv-0")); err != nil || !identity.Compacted {
			t.Errorf("the new copy has inherited nothing: %+v, %v", identity, err)
		}
	})
}

// A replica whose cleaner is paused has a corrupt tombstone. The other replicas have compacted their logs, but must
// have kept the tombstone for it, so that the deleted value does not survive the repair.
func TestCompaction_RotWhereReplicasDiffer(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		k := fixture.StartCompacted(t, "scrub.interval.ms", "5000")
		paused := follower(k)
		off := []kadm.AlterConfig{{Name: "log.cleaner.enable", Value: new("false")}}
		if r, err := kadm.NewClient(k.Admin).AlterBrokerConfigs(context.Background(), off, int32(paused.ID)); err != nil ||
			r[0].Err != nil {
			t.Fatal(err, r)
		}
		k.Put("a=1", "b=1")
		k.Put("a", "c=1")
		<-time.After(brokertest.Checkpointed) // checkpoints seal the segments
		if got := paused.Pairs("kv-0"); len(got) != 4 {
			t.Fatalf("the paused broker holds %v", got)
		}
		if err := paused.Env.Disk.FlipBit(path.Join(brokertest.DataDir, "kv-0", fmt.Sprintf("%020d.log", 2)),
			record.HeaderSize+5); err != nil {
			t.Fatal(err)
		}
		<-time.After(30 * time.Second)
		for _, b := range k.Brokers {
			if got := b.Pairs("kv-0"); !slices.Contains(got, "a") {
				t.Fatalf("broker %d holds %v, without the tombstone", b.ID, got)
			}
		}
		on := brokertest.SetConfigs("log.cleaner.enable", "true")
		if r, err := kadm.NewClient(k.Admin).AlterBrokerConfigs(context.Background(), on, int32(paused.ID)); err != nil || r[0].Err != nil {
			t.Fatal(err, r)
		}
		k.Put()
		k.Want("b=1", "c=1")
	})
}

// A replica that must copy its partition again has corruption in its active segment. The segment cannot be
// repaired, because this replica does not know that it is committed. The retained old log must have the readable
// records.
func TestCompaction_RotInAReplicaThatMustBeginAnew(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		k := fixture.StartCompacted(t, "log.cleaner.replica.wait.ms", "3000")
		lag := func(ms string) {
			set := []kadm.AlterConfig{{Name: "max.compaction.lag.ms", Value: &ms}}
			if r, err := kadm.NewClient(k.Admin).AlterTopicConfigs(t.Context(), set, "kv"); err != nil || r[0].Err != nil {
				t.Fatal(err, r)
			}
			<-time.After(time.Second)
		}
		lag("86400000")
		k.Put("a=1", "b=1")
		<-time.After(brokertest.Checkpointed)
		away := follower(k)
		c := k.Client(kgo.DisableIdempotentWrite())
		defer c.Close()
		if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "kv", Key: []byte("c"), Value: []byte("1")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		away.Kill(1) // before the replica has stored the high watermark
		if err := away.Env.Disk.FlipBit(path.Join(brokertest.DataDir, "kv-0", fmt.Sprintf("%020d.log", 0)),
			record.HeaderSize+5); err != nil {
			t.Fatal(err)
		}
		<-time.After(20 * time.Second)
		lag("1000")
		k.Put("a", "b=2")
		k.Put()
		k.StartAll()
		k.AwaitISR(k.Admin, "kv", 0, 3)
		if kept := away.Files("", "-damaged"); len(kept) != 1 || !slices.Equal(away.Pairs(kept[0]), []string{"b=1", "c=1"}) {
			t.Errorf("the old copy is in %v", kept)
		}
		if said := fmt.Sprint(away.Log); !strings.Contains(said, "the old copy lacks records") || !strings.Contains(said, "from=0 to=1") {
			t.Errorf("the broker does not say what the old copy lacks:\n%s", said)
		}
		k.Put()
		k.Want("c=1", "b=2")
	})
}

// Older files of a partition are put back on a replica that is in the ELR. The replica must report the loss to the
// controller before it empties its log.
func TestCompaction_ElectableReplicaWithAnOlderLog(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		k := fixture.StartCompacted(t, "log.cleaner.replica.wait.ms", "3000")
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		k.Put("a=1", "b=1")
		old := follower(k)
		must(old.Stop())
		before, files := old.CopyDisk(), append(old.Files("kv-0", ""), "holdfast.points")
		k.StartAll()
		k.AwaitISR(k.Admin, "kv", 0, 3)
		k.Put("a", "b=2")
		k.Want("b=2")
		must(k.Brokers[6-int(old.ID+k.Leader(k.Admin, "kv", 0).ID)-1].Stop())
		must(old.Stop())
		for _, name := range old.Files("kv-0", "") {
			must(old.Env.Disk.Remove(path.Join(brokertest.DataDir, name)))
		}
		for _, name := range files {
			content, err := vfs.ReadFile(before, path.Join(brokertest.DataDir, name), 1<<24)
			must(err)
			must(vfs.WriteFile(old.Env.Disk, path.Join(brokertest.DataDir, name), content))
		}
		must(old.Start(t.Context()))
		<-time.After(time.Minute)
		said := old.Log.String()
		lost := strings.Index(said, "its leader has removed tombstones")
		if lost < 0 || strings.Index(said, "copies its partition anew") < lost {
			t.Errorf("expected that the replica reports its loss, and then begins anew:\n%s", said)
		}
		k.StartAll()
		k.AwaitISR(k.Admin, "kv", 0, 3)
		k.Put()
		k.Want("b=2")
	})
}
