package cluster_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// corruptValue flips a bit of `value` in the log of kv-0, and returns a function that flips it back.
func corruptValue(b *brokertest.Broker, value string) (undo func()) {
	return b.CorruptValueIn("kv-0", value)
}

func hasPair(b *brokertest.Broker, pair string) bool {
	dirs := append(b.Files("", "-damaged"), "kv-0")
	return slices.ContainsFunc(dirs, func(dir string) bool { return slices.Contains(b.Pairs(dir), pair) })
}

// A replica has missed a tombstone and copies the partition again, while both other replicas are corrupt. Its old
// log must be kept while it is the only intact copy.
func TestOldCopy_StaysWhileItIsTheOnlyGoodOne(t *testing.T) {
	for _, course := range []string{"removed", "full", "no room for it", "given up"} {
		t.Run(course, func(t *testing.T) { brokertest.Bubble(t, func(t *testing.T) { keepOldCopy(t, course) }) })
	}
}

func keepOldCopy(t *testing.T, course string) {
	k := fixture.StartCompacted(t, "log.cleaner.replica.wait.ms", "3000")
	defer k.Close()
	k.Put("z=0", "a=1", "b=precious")
	leader, away := k.Leader(k.Admin, "kv", 0), follower(k)
	other := k.Brokers[away.ID%3]
	away.Kill(1)
	k.Put("a", "c=1")
	<-time.After(brokertest.Checkpointed)
	undo := corruptValue(leader, "precious")
	corruptValue(other, "precious")
	if course == "no room for it" {
		away.Env.Disk.Inject(vfs.Fault{Op: vfs.OpCreate, Path: "*-damaged", Err: vfs.ErrNoSpace})
	}
	k.StartAll()
	<-time.After(20 * time.Second)
	switch course {
	case "removed":
		if err := ops.ForceRemoveReplicas(t.Context(), k.Admin, "kv", 0, []int32{int32(leader.ID), int32(other.ID)}); err != nil {
			t.Fatal(err)
		}
	case "full":
		away.Env.Disk.SetCapacity(1)
	case "given up":
		if text := brokertest.RecoverTopic(t, k.Admin, "kv", int32(leader.ID), "two disks"); !strings.Contains(text, "-damaged") {
			t.Fatalf("the answer is %s", text)
		}
		return
	}
	if <-time.After(time.Minute); !hasPair(away, "b=precious") {
		t.Fatal("the only good copy is gone")
	}
	if said := brokertest.CheckOf(t, k.Admin, away.ID, "directories").Reason; (said != "") != (course == "removed") {
		t.Errorf("health says %q", said)
	}
	if said := brokertest.CheckOf(t, k.Admin, away.ID, "old copies").Reason; !strings.Contains(said, "kv-0") {
		t.Errorf("health says %q of the reading", said)
	}
	undo()
	if <-time.After(2 * time.Minute); hasPair(away, "a=1") {
		t.Errorf("the old copy stays although the others are sound:\n%s", away.Log)
	}
}

// Two replicas are corrupt in the same segment. Only one has compacted, so their batches do not match each other's
// corrupt ranges. They must still repair each other.
func TestCompaction_ReplicasThatDifferRepairEachOther(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		k, leader, paused := withPausedCleaner(t)
		defer k.Close()
		putBatches(k, []string{"a=old", "b=first"}, []string{"x=1"}, []string{"c=old", "d=second"}, []string{"a=new", "c=new"})
		<-time.After(brokertest.Checkpointed)
		corruptValue(paused, "first")
		corruptValue(leader, "second")
		<-time.After(time.Minute)
		if said := brokertest.CheckOf(t, k.Admin, leader.ID, "data").Reason +
			brokertest.CheckOf(t, k.Admin, paused.ID, "data").Reason; said != "" {
			t.Fatalf("health says %q", said)
		}
		for _, b := range []*brokertest.Broker{leader, paused} {
			got := slices.DeleteFunc(b.Pairs("kv-0"), func(pair string) bool { return strings.HasSuffix(pair, "old") })
			if strings.Join(got, " ") != "b=first x=1 d=second a=new c=new" {
				t.Errorf("broker %d has %v", b.ID, got)
			}
		}
	})
}

func putBatches(k *fixture.CompactedCluster, batches ...[]string) {
	c := k.Client(kgo.DisableIdempotentWrite(), kgo.ManualFlushing(), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer c.Close()
	for _, pairs := range batches {
		for _, pair := range pairs {
			key, value, _ := strings.Cut(pair, "=")
			c.Produce(k.T.Context(), &kgo.Record{Topic: "kv", Key: []byte(key), Value: []byte(value)}, nil)
		}
		if err := c.Flush(k.T.Context()); err != nil {
			k.T.Fatal(err)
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
	brokertest.Bubble(t, func(t *testing.T) {
		k, leader, paused := withPausedCleaner(t)
		defer k.Close()
		alone := []kadm.AlterConfig{{Name: "min.insync.replicas", Value: new("1")}}
		if r, err := kadm.NewClient(k.Admin).AlterTopicConfigs(t.Context(), alone, "kv"); err != nil || r[0].Err != nil {
			t.Fatal(err, r)
		}
		c := k.Client(kgo.TransactionalID("payer"))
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
				_ = paused.Stop()
			}
			if err := c.EndTransaction(t.Context(), end); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(brokertest.Checkpointed)
		const abortKey = "\x08\x00\x00\x00\x00\x0c"
		corruptValue(leader, abortKey)
		if !isBehind {
			corruptValue(paused, abortKey)
		}
		k.StartAll()
		<-time.After(30 * time.Second)
		if text := brokertest.RecoverTopic(t, k.Admin, "kv", int32(leader.ID), "two disks"); text != "0 offset 1" {
			t.Fatalf("the answer is %s", text)
		}
		if <-time.After(30 * time.Second); slices.Contains(paused.Pairs("kv-0"), "false=1") || !hasPair(paused, "true=1") {
			t.Errorf("the follower has %q", paused.Pairs("kv-0"))
		}
	})
}

// withPausedCleaner starts a compacted partition with two replicas, of which only the leader compacts.
func withPausedCleaner(t *testing.T) (k *fixture.CompactedCluster, leader, paused *brokertest.Broker) {
	k = fixture.StartCompacted(t, "scrub.interval.ms", "5000")
	leader, paused = k.Leader(k.Admin, "kv", 0), follower(k)
	k.Reassign(kadm.NewClient(k.Admin), "kv", int32(leader.ID), int32(paused.ID))
	off := []kadm.AlterConfig{{Name: "log.cleaner.enable", Value: new("false")}}
	if r, err := kadm.NewClient(k.Admin).AlterBrokerConfigs(t.Context(), off, int32(paused.ID)); err != nil || r[0].Err != nil {
		t.Fatal(err, r)
	}
	<-time.After(5 * time.Second)
	return k, leader, paused
}
