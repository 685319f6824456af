package brokers_test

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

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/record"
	"holdfast/internal/storage/logcheck"
	"holdfast/internal/storage/logfile"
)

// compactedRig is a cluster of three brokers with one compacted partition, kv-0.
type compactedRig struct {
	*flock
	c *kgo.Client
}

func newCompactedRig(t *testing.T, level meta.FeatureLevel, extra ...string) *compactedRig {
	f := newFlock(t, 61, 3, append([]string{"log.cleaner.backoff.ms", "500", "log.retention.check.interval.ms", "5000"}, extra...)...)
	for _, b := range f.boxes {
		b.said, b.level = &journal{}, level
	}
	f.startAll()
	k := &compactedRig{f, f.client()}
	settings := map[string]*string{"cleanup.policy": new("compact"), "max.compaction.lag.ms": new("1000"),
		"delete.retention.ms": new("2000")}
	if _, err := kadm.NewClient(k.c).CreateTopic(context.Background(), 1, 3, settings, "kv"); err != nil {
		t.Fatal(err)
	}
	return k
}

func (k *compactedRig) close() {
	k.c.Close()
	k.stopAll()
}

// put writes each "KEY=VALUE", or a tombstone for a bare "KEY", with a non-idempotent producer, which leaves no
// producer state. It then waits for the log cleaners to run.
func (k *compactedRig) put(pairs ...string) {
	k.t.Helper()
	c := k.client(kgo.DisableIdempotentWrite())
	defer c.Close()
	for _, pair := range pairs {
		r := &kgo.Record{Topic: "kv", Key: []byte(pair)}
		if key, value, ok := strings.Cut(pair, "="); ok {
			r.Key, r.Value = []byte(key), []byte(value)
		}
		if err := c.ProduceSync(context.Background(), r).FirstErr(); err != nil {
			k.t.Fatalf("write %s: %v", pair, err)
		}
	}
	<-time.After(15 * time.Second)
}

// files lists the files with the given suffix in `dir`, which is relative to the broker's data directory.
func (b *box) files(dir, suffix string) (names []string) {
	entries, _ := b.ground.Disk.ReadDir(path.Join(dataDir, dir))
	for _, e := range entries {
		if strings.HasSuffix(e.Name, suffix) {
			names = append(names, path.Join(dir, e.Name))
		}
	}
	return names
}

// pairs returns the records in the segments of `dir`, as "KEY=VALUE", or "KEY" for a tombstone.
func (b *box) pairs(dir string) (pairs []string) {
	for _, name := range b.files(dir, ".log") {
		all, err := vfs.ReadFile(b.ground.Disk, path.Join(dataDir, name), 1<<20)
		for len(all) > 0 && err == nil {
			h, _ := record.ParseHeader(all)
			err = record.Iterate(all[:h.Size()], 0, func(r record.Record) error {
				pairs = append(pairs, strings.TrimSuffix(fmt.Sprintf("%s=%s", r.Key, r.Value), "="))
				return nil
			})
			all = all[h.Size():]
		}
		if err != nil {
			b.f.t.Fatal(err)
		}
	}
	return pairs
}

// want checks that each running broker has exactly these records on disk, and that its log passes logcheck.
func (k *compactedRig) want(pairs ...string) {
	k.t.Helper()
	for _, b := range k.boxes {
		if b.node == nil {
			continue
		}
		if got := b.pairs("kv-0"); !slices.Equal(got, pairs) {
			k.t.Fatalf("broker %d holds %v, expected %v\n%s", b.id, got, pairs, b.said)
		}
		if err := logcheck.Check(b.ground.Disk, path.Join(dataDir, "kv-0"), func(f logcheck.Finding) {
			if f.Severity == logcheck.Fault {
				k.t.Errorf("broker %d: %v", b.id, f)
			}
		}); err != nil {
			k.t.Fatal(err)
		}
	}
}

func (k *compactedRig) follower() *box { return k.boxes[int(k.leader(k.c, "kv", 0).id)%3] }

// Every replica must end up with only the newest value of each key, and consumers must read those values.
func TestCompaction_EveryReplica(t *testing.T) {
	bubble(t, func(t *testing.T) {
		k := newCompactedRig(t, 0)
		defer k.close()
		k.put("a=1", "b=1", "a=2", "c=1", "b", "c=2")
		k.want("a=2", "c=2")
		wantValues(t, k.readAll("kv", 0, 2), []string{"2", "2"})
	})
}

// Tombstones are kept while a replica is down. The replica returns in time, and must resume replication without
// copying the partition again.
func TestCompaction_TombstonesWaitForAReplica(t *testing.T) {
	bubble(t, func(t *testing.T) {
		k := newCompactedRig(t, 0)
		defer k.close()
		k.put("a=1", "b=1")
		away := k.follower()
		away.kill(1)
		k.put("a", "b=2")
		k.want("a", "b=2")
		k.startAll()
		k.put()
		k.want("b=2")
		if text := away.said.String(); strings.Contains(text, "copies its partition anew") {
			t.Errorf("the replica began anew:\n%s", text)
		}
	})
}

// A replica is down while a tombstone is written and removed. The replica must copy the partition again from the
// leader, which no longer has the tombstone, and must keep its old log until it is in sync.
func TestCompaction_ReplicaThatMissedATombstone(t *testing.T) {
	busyBubble(t, func(t *testing.T) {
		k := newCompactedRig(t, 0, "log.cleaner.replica.wait.ms", "3000", "log.retention.check.interval.ms", "20000")
		defer k.close()
		k.put("a=1", "b=1")
		away := k.follower()
		away.kill(1)
		k.put("a", "b=2")
		k.want("b=2")
		k.startAll()
		k.awaitISR(k.c, "kv", 0, 3)
		if kept := away.files("", "-damaged"); len(kept) != 1 || !slices.Equal(away.pairs(kept[0]), []string{"a=1", "b=1"}) {
			t.Errorf("the old copy is in %v", kept)
		}
		k.put("c=1")
		k.put()
		k.want("b=2", "c=1")
		if kept := away.files("", "-damaged"); len(kept) > 0 {
			t.Errorf("%v stays although the replica is in sync", kept)
		}
		if identity, err := logfile.ReadIdentity(away.ground.Disk, path.Join(dataDir, "kv-0")); err != nil || !identity.Compacted {
			t.Errorf("the new copy has inherited nothing: %+v, %v", identity, err)
		}
	})
}

// A replica whose cleaner is paused has a corrupt tombstone. The other replicas have compacted their logs, but must
// have kept the tombstone for it, so that the deleted value does not survive the repair.
func TestCompaction_RotWhereReplicasDiffer(t *testing.T) {
	bubble(t, func(t *testing.T) {
		k := newCompactedRig(t, 0, "scrub.interval.ms", "5000")
		defer k.close()
		paused := k.follower()
		off := []kadm.AlterConfig{{Name: "log.cleaner.enable", Value: new("false")}}
		if r, err := kadm.NewClient(k.c).AlterBrokerConfigs(context.Background(), off, int32(paused.id)); err != nil || r[0].Err != nil {
			t.Fatal(err, r)
		}
		k.put("a=1", "b=1")
		k.put("a", "c=1")
		<-time.After(checkpointed) // checkpoints seal the segments
		if got := paused.pairs("kv-0"); len(got) != 4 {
			t.Fatalf("the paused broker holds %v", got)
		}
		if err := paused.ground.Disk.FlipBit(path.Join(dataDir, "kv-0", fmt.Sprintf("%020d.log", 2)), record.HeaderSize+5); err != nil {
			t.Fatal(err)
		}
		<-time.After(30 * time.Second)
		for _, b := range k.boxes {
			if got := b.pairs("kv-0"); !slices.Contains(got, "a") {
				t.Fatalf("broker %d holds %v, without the tombstone", b.id, got)
			}
		}
		on := set("log.cleaner.enable", "true")
		if r, err := kadm.NewClient(k.c).AlterBrokerConfigs(context.Background(), on, int32(paused.id)); err != nil || r[0].Err != nil {
			t.Fatal(err, r)
		}
		k.put()
		k.want("b=1", "c=1")
	})
}

// An upgraded cluster must compact nothing until the feature level is finalized.
func TestCompaction_WaitsForTheFeatureLevel(t *testing.T) {
	bubble(t, func(t *testing.T) {
		k := newCompactedRig(t, meta.LevelCompaction-1)
		defer k.close()
		k.put("a=1", "a=2")
		k.stopAll()
		for _, b := range k.boxes {
			b.level = 0
		}
		k.startAll()
		k.put("a=3")
		k.stopAll() // a clean stop flushes all records to the segments
		k.startAll()
		k.want("a=1", "a=2", "a=3")
		if refused := k.finalize(k.c); refused != "" {
			t.Fatal(refused)
		}
		k.put()
		k.want("a=3")
	})
}

// A replica that must copy its partition again has corruption in its active segment. The segment cannot be
// repaired, because this replica does not know that it is committed. The retained old log must have the readable
// records.
func TestCompaction_RotInAReplicaThatMustBeginAnew(t *testing.T) {
	bubble(t, func(t *testing.T) {
		k := newCompactedRig(t, 0, "log.cleaner.replica.wait.ms", "3000")
		defer k.close()
		lag := func(ms string) {
			set := []kadm.AlterConfig{{Name: "max.compaction.lag.ms", Value: &ms}}
			if r, err := kadm.NewClient(k.c).AlterTopicConfigs(t.Context(), set, "kv"); err != nil || r[0].Err != nil {
				t.Fatal(err, r)
			}
			<-time.After(time.Second)
		}
		lag("86400000")
		k.put("a=1", "b=1")
		<-time.After(checkpointed)
		away := k.follower()
		c := k.client(kgo.DisableIdempotentWrite())
		defer c.Close()
		if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "kv", Key: []byte("c"), Value: []byte("1")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		away.kill(1) // before the replica has stored the high watermark
		if err := away.ground.Disk.FlipBit(path.Join(dataDir, "kv-0", fmt.Sprintf("%020d.log", 0)), record.HeaderSize+5); err != nil {
			t.Fatal(err)
		}
		<-time.After(20 * time.Second)
		lag("1000")
		k.put("a", "b=2")
		k.put()
		k.startAll()
		k.awaitISR(k.c, "kv", 0, 3)
		if kept := away.files("", "-damaged"); len(kept) != 1 || !slices.Equal(away.pairs(kept[0]), []string{"b=1", "c=1"}) {
			t.Errorf("the old copy is in %v", kept)
		}
		if said := fmt.Sprint(away.said); !strings.Contains(said, "the old copy lacks records") || !strings.Contains(said, "from=0 to=1") {
			t.Errorf("the broker does not say what the old copy lacks:\n%s", said)
		}
		k.put()
		k.want("c=1", "b=2")
	})
}

// Older files of a partition are put back on a replica that is in the ELR. The replica must report the loss to the
// controller before it empties its log.
func TestCompaction_ElectableReplicaWithAnOlderLog(t *testing.T) {
	bubble(t, func(t *testing.T) {
		k := newCompactedRig(t, 0, "log.cleaner.replica.wait.ms", "3000")
		defer k.close()
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		k.put("a=1", "b=1")
		old := k.follower()
		must(old.stop())
		before, files := old.copyDisk(), append(old.files("kv-0", ""), "holdfast.points")
		k.startAll()
		k.awaitISR(k.c, "kv", 0, 3)
		k.put("a", "b=2")
		k.want("b=2")
		must(k.boxes[6-int(old.id+k.leader(k.c, "kv", 0).id)-1].stop())
		must(old.stop())
		for _, name := range old.files("kv-0", "") {
			must(old.ground.Disk.Remove(path.Join(dataDir, name)))
		}
		for _, name := range files {
			content, err := vfs.ReadFile(before, path.Join(dataDir, name), 1<<24)
			must(err)
			must(vfs.WriteFile(old.ground.Disk, path.Join(dataDir, name), content))
		}
		must(old.start(t.Context()))
		<-time.After(time.Minute)
		said := old.said.String()
		lost := strings.Index(said, "its leader has removed tombstones")
		if lost < 0 || strings.Index(said, "copies its partition anew") < lost {
			t.Errorf("expected that the replica reports its loss, and then begins anew:\n%s", said)
		}
		k.startAll()
		k.awaitISR(k.c, "kv", 0, 3)
		k.put()
		k.want("b=2")
	})
}
