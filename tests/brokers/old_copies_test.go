package brokers_test

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
	"holdfast/internal/platform/vfs"
)

// corruptValue flips a bit of `value` in the log of kv-0, and returns a function that flips it back.
func (b *box) corruptValue(value string) (undo func()) { return b.corruptValueIn("kv-0", value) }

func (b *box) corruptValueIn(dir, value string) (undo func()) {
	for _, name := range b.files(dir, ".log") {
		name = path.Join(dataDir, name)
		all, _ := vfs.ReadFile(b.ground.Disk, name, 1<<20) // a read error is reported below, as value not found
		if at := bytes.Index(all, []byte(value)); at >= 0 {
			put := func(first byte) {
				if err := b.ground.Disk.Corrupt(name, int64(at), []byte{first}); err != nil {
					b.f.t.Fatal(err)
				}
			}
			put(value[0] ^ 1)
			return func() { put(value[0]) }
		}
	}
	b.f.t.Fatalf("broker %d does not have %s", b.id, value)
	return nil
}

func (b *box) hasPair(pair string) bool {
	dirs := append(b.files("", "-damaged"), "kv-0")
	return slices.ContainsFunc(dirs, func(dir string) bool { return slices.Contains(b.pairs(dir), pair) })
}

// A replica has missed a tombstone and copies the partition again, while both other replicas are corrupt. Its old
// log must be kept while it is the only intact copy.
func TestOldCopy_StaysWhileItIsTheOnlyGoodOne(t *testing.T) {
	for _, course := range []string{"removed", "full", "no room for it", "given up"} {
		t.Run(course, func(t *testing.T) { bubble(t, func(t *testing.T) { keepOldCopy(t, course) }) })
	}
}

func keepOldCopy(t *testing.T, course string) {
	k := newCompactedRig(t, 0, "log.cleaner.replica.wait.ms", "3000")
	defer k.close()
	k.put("z=0", "a=1", "b=precious")
	leader, away := k.leader(k.c, "kv", 0), k.follower()
	other := k.boxes[away.id%3]
	away.kill(1)
	k.put("a", "c=1")
	<-time.After(checkpointed)
	undo := leader.corruptValue("precious")
	other.corruptValue("precious")
	if course == "no room for it" {
		away.ground.Disk.Inject(vfs.Fault{Op: vfs.OpCreate, Path: "*-damaged", Err: vfs.ErrNoSpace})
	}
	k.startAll()
	<-time.After(20 * time.Second)
	switch course {
	case "removed":
		if err := ops.ForceRemoveReplicas(t.Context(), k.c, "kv", 0, []int32{int32(leader.id), int32(other.id)}); err != nil {
			t.Fatal(err)
		}
	case "full":
		away.ground.Disk.SetCapacity(1)
	case "given up":
		if text := goOnWith(t, k.c, "kv", int32(leader.id), "two disks", true); !strings.Contains(text, "-damaged") {
			t.Fatalf("the answer is %s", text)
		}
		return
	}
	if <-time.After(time.Minute); !away.hasPair("b=precious") {
		t.Fatal("the only good copy is gone")
	}
	if said := checkOf(t, k.c, away.id, "directories").Reason; (said != "") != (course == "removed") {
		t.Errorf("health says %q", said)
	}
	if said := checkOf(t, k.c, away.id, "old copies").Reason; !strings.Contains(said, "kv-0") {
		t.Errorf("health says %q of the reading", said)
	}
	undo()
	if <-time.After(2 * time.Minute); away.hasPair("a=1") {
		t.Errorf("the old copy stays although the others are sound:\n%s", away.said)
	}
}

// Two replicas are corrupt in the same segment. Only one has compacted, so their batches do not match each other's
// corrupt ranges. They must still repair each other.
func TestCompaction_ReplicasThatDifferRepairEachOther(t *testing.T) {
	bubble(t, func(t *testing.T) {
		k, leader, paused := withPausedCleaner(t)
		defer k.close()
		k.putBatches([]string{"a=old", "b=first"}, []string{"x=1"}, []string{"c=old", "d=second"}, []string{"a=new", "c=new"})
		<-time.After(checkpointed)
		paused.corruptValue("first")
		leader.corruptValue("second")
		<-time.After(time.Minute)
		if said := checkOf(t, k.c, leader.id, "data").Reason + checkOf(t, k.c, paused.id, "data").Reason; said != "" {
			t.Fatalf("health says %q", said)
		}
		for _, b := range []*box{leader, paused} {
			got := slices.DeleteFunc(b.pairs("kv-0"), func(pair string) bool { return strings.HasSuffix(pair, "old") })
			if strings.Join(got, " ") != "b=first x=1 d=second a=new c=new" {
				t.Errorf("broker %d has %v", b.id, got)
			}
		}
	})
}

func (k *compactedRig) putBatches(batches ...[]string) {
	c := k.client(kgo.DisableIdempotentWrite(), kgo.ManualFlushing(), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer c.Close()
	for _, pairs := range batches {
		for _, pair := range pairs {
			key, value, _ := strings.Cut(pair, "=")
			c.Produce(k.t.Context(), &kgo.Record{Topic: "kv", Key: []byte(key), Value: []byte(value)}, nil)
		}
		if err := c.Flush(k.t.Context()); err != nil {
			k.t.Fatal(err)
		}
	}
}

// A corrupt abort marker is dropped after the leader has compacted the aborted records away, so the gap batch
// carries no marker. A replica that still has the aborted records must not copy only the gap, because the
// producer's next commit would commit them.
func TestCompaction_AMarkerThatIsGivenUpCountsAsReaped(t *testing.T) {
	t.Run("the follower has rot there, too", func(t *testing.T) { giveUpMarker(t, false) })
	t.Run("the follower ends before it", func(t *testing.T) { giveUpMarker(t, true) })
}

func giveUpMarker(t *testing.T, isBehind bool) {
	bubble(t, func(t *testing.T) {
		k, leader, paused := withPausedCleaner(t)
		defer k.close()
		alone := []kadm.AlterConfig{{Name: "min.insync.replicas", Value: new("1")}}
		if r, err := kadm.NewClient(k.c).AlterTopicConfigs(t.Context(), alone, "kv"); err != nil || r[0].Err != nil {
			t.Fatal(err, r)
		}
		c := k.client(kgo.TransactionalID("payer"))
		defer c.Close()
		if _, _, err := c.ProducerID(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
			r := &kgo.Record{Topic: "kv", Key: fmt.Append(nil, end), Value: []byte("1")}
			if err := errors.Join(c.BeginTransaction(), c.ProduceSync(t.Context(), r).FirstErr()); err != nil {
				t.Fatal(err)
			}
			if isBehind {
				_ = paused.stop()
			}
			if err := c.EndTransaction(t.Context(), end); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(checkpointed)
		const abortKey = "\x08\x00\x00\x00\x00\x0c"
		leader.corruptValue(abortKey)
		if !isBehind {
			paused.corruptValue(abortKey)
		}
		k.startAll()
		<-time.After(30 * time.Second)
		if text := goOnWith(t, k.c, "kv", int32(leader.id), "two disks", true); text != "0 offset 1" {
			t.Fatalf("the answer is %s", text)
		}
		if <-time.After(30 * time.Second); slices.Contains(paused.pairs("kv-0"), "false=1") || !paused.hasPair("true=1") {
			t.Errorf("the follower has %q", paused.pairs("kv-0"))
		}
	})
}

// withPausedCleaner starts a compacted partition with two replicas, of which only the leader compacts.
func withPausedCleaner(t *testing.T) (k *compactedRig, leader, paused *box) {
	k = newCompactedRig(t, 0, "scrub.interval.ms", "5000")
	leader, paused = k.leader(k.c, "kv", 0), k.follower()
	k.move(kadm.NewClient(k.c), "kv", int32(leader.id), int32(paused.id))
	off := []kadm.AlterConfig{{Name: "log.cleaner.enable", Value: new("false")}}
	if r, err := kadm.NewClient(k.c).AlterBrokerConfigs(t.Context(), off, int32(paused.id)); err != nil || r[0].Err != nil {
		t.Fatal(err, r)
	}
	<-time.After(5 * time.Second)
	return k, leader, paused
}
