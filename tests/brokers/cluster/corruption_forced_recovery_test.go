package cluster_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// Two batches are corrupt on every replica, and the second is smaller than the gap batch that would replace it.
// Both must be recorded as lost, and the intact records must stay.
func TestGiveUp_ABatchThatIsSmallerThanAGap(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		k, leader, paused := withPausedCleaner(t)
		defer k.Close()
		putBatches(k, []string{"a=1"}, []string{"b=precious"}, []string{"c=between"}, []string{"d=~"}, []string{"e=behind"})
		<-time.After(brokertest.Checkpointed)
		for _, b := range []*brokertest.Broker{leader, paused} {
			corruptValue(b, "precious")
			corruptValue(b, "d\x02~")
		}
		<-time.After(30 * time.Second)
		if text := brokertest.RecoverTopic(t, k.Admin, "kv", int32(leader.ID), "two disks"); text != "0 offset 1, offset 3" {
			t.Fatalf("the answer is %s", text)
		}
		ledger, err := brokertest.ReportOf(t, k.Admin, leader.ID, "/v1/losses")
		if !bytes.Contains(ledger, []byte("offsets 1 to 1")) || !bytes.Contains(ledger, []byte("offsets 3 to 3")) {
			t.Errorf("the ledger has %s, %v", ledger, err)
		}
		<-time.After(time.Minute)
		for _, b := range []*brokertest.Broker{leader, paused} {
			if said := brokertest.CheckOf(t, k.Admin, b.ID, "data").Reason; said != "" || !hasPair(b, "c=between") ||
				!hasPair(b, "e=behind") {
				t.Errorf("broker %d has %q, and health says %q", b.ID, b.Pairs("kv-0"), said)
			}
		}
	})
}

// The leader has two consecutive corrupt batches, and the follower has the second intact. Only the first may be
// recorded as lost.
func TestGiveUp_NothingThatAFollowerHas(t *testing.T) {
	for _, hasHeaders := range []bool{true, false} {
		brokertest.Bubble(t, func(t *testing.T) {
			k, leader, follower := withPausedCleaner(t)
			defer k.Close()
			putBatches(k, []string{"a=before"}, []string{"b=hopeless"}, []string{"c=precious"}, []string{"d=behind"})
			<-time.After(brokertest.Checkpointed)
			corruptValue(follower, "hopeless")
			if hasHeaders {
				corruptValue(leader, "hopeless")
				corruptValue(leader, "precious")
			} else {
				wipeBetween(leader, "hopeless", "precious")
			}
			<-time.After(30 * time.Second)
			text := brokertest.RecoverTopic(t, k.Admin, "kv", int32(leader.ID), "two disks")
			if !hasHeaders {
				if !strings.Contains(text, "has offset 2") {
					t.Fatalf("the answer is %s", text)
				}
				k.Reassign(kadm.NewClient(k.Admin), "kv", int32(follower.ID), int32(leader.ID))
				if _, err := kadm.NewClient(k.Admin).ElectLeaders(t.Context(), kadm.ElectPreferredReplica, nil); err != nil {
					t.Fatal(err)
				}
				<-time.After(5 * time.Second)
				text = brokertest.RecoverTopic(t, k.Admin, "kv", int32(follower.ID), "two disks")
			}
			if <-time.After(2 * time.Minute); text != "0 offset 1" || !hasPair(leader, "c=precious") || !hasPair(follower, "c=precious") {
				t.Errorf("the answer is %s, and they have %q and %q", text, leader.Pairs("kv-0"), follower.Pairs("kv-0"))
			}
		})
	}
}

// wipeBetween overwrites the log of kv-0 with zeros, from the value `first` up to the value `second`.
func wipeBetween(b *brokertest.Broker, first, second string) {
	for _, name := range b.Files("kv-0", ".log") {
		name = path.Join(brokertest.DataDir, name)
		all, _ := vfs.ReadFile(b.Env.Disk, name, 1<<20) // a read error is reported below, as values not found
		from, to := bytes.Index(all, []byte(first)), bytes.Index(all, []byte(second))
		if from >= 0 && to > from && b.Env.Disk.Corrupt(name, int64(from), make([]byte, to-from)) == nil {
			return
		}
	}
	b.Cluster.T.Fatalf("broker %d has no segment with %s and %s", b.ID, first, second)
}

// An intact batch lies between two destroyed batches, so neither neighbor confirms its offset. It must not be
// recorded as lost.
func TestGiveUp_NoIntactBatchBetweenDestroyedOnes(t *testing.T) {
	for name, leaderHasIt := range map[string]bool{"both have it": true, "only the follower": false} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				k, leader, follower := withPausedCleaner(t)
				defer k.Close()
				putBatches(k, []string{"a=before"}, []string{"b=first"}, []string{"c=precious"}, []string{"d=second"}, []string{"e=behind"})
				<-time.After(brokertest.Checkpointed)
				wipeBatches(follower, 1, 3)
				want := "0 offset 1, offset 3"
				if leaderHasIt {
					wipeBatches(leader, 1, 3)
				} else {
					wipeBatches(leader, 1, 2, 3)
					want = "has offset 2"
				}
				<-time.After(30 * time.Second)
				if text := brokertest.RecoverTopic(t, k.Admin, "kv", int32(leader.ID), "two disks"); !strings.Contains(text, want) {
					t.Fatalf("the answer is %s", text)
				}
				if <-time.After(time.Minute); leaderHasIt && (!hasPair(leader, "c=precious") || !hasPair(follower, "c=precious")) {
					t.Errorf("they have %q and %q", leader.Pairs("kv-0"), follower.Pairs("kv-0"))
				}
			})
		})
	}
}

// A corrupt range on the leader covers 10,001 offsets, of which the follower has one record or none. The range may
// be recorded as lost only if the follower has none.
func TestGiveUp_AsksForEveryOffsetOfAWideWound(t *testing.T) {
	for want, wiped := range map[string][]kafka.Offset{"has offset 5001": {1, 5002}, "0 offsets 1 to 10001": {1, 5001, 5002}} {
		brokertest.Bubble(t, func(t *testing.T) {
			k, leader, follower := withPausedCleaner(t)
			defer k.Close()
			var many []string
			for i := range 10_000 {
				many = append(many, fmt.Sprint(i, "=1"))
			}
			putBatches(k, []string{"a=before"}, many[:5000], []string{"c=precious"}, many[5000:], []string{"e=behind"})
			<-time.After(brokertest.Checkpointed)
			wipeBatches(leader, 1, 5001, 5002)
			wipeBatches(follower, wiped...)
			<-time.After(30 * time.Second)
			if text := brokertest.RecoverTopic(t, k.Admin, "kv", int32(leader.ID), "two disks"); !strings.Contains(text, want) {
				t.Errorf("the answer is %s", text)
			}
		})
	}
}

// Of two corrupt ranges, only the first may be recorded as lost. Neither the reply nor the loss ledger may list the
// second as lost, and the log must open again after a crash.
func TestGiveUp_InPartAndThenKilled(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		k, leader, follower := withPausedCleaner(t)
		defer k.Close()
		putBatches(k, []string{"a=first"}, []string{"b=between"}, []string{"c=between"}, []string{"d=second"}, []string{"e=precious"},
			[]string{"f=behind"})
		<-time.After(brokertest.Checkpointed)
		wipeBatches(leader, 0, 3, 4)
		wipeBatches(follower, 0, 3)
		<-time.After(30 * time.Second)
		if text := brokertest.RecoverTopic(t, k.Admin, "kv", int32(leader.ID), ""); !strings.Contains(text, "has offset 4") {
			t.Errorf("the preview is %s", text)
		}
		if text := brokertest.RecoverTopic(t, k.Admin, "kv", int32(leader.ID), "two disks"); !strings.Contains(text,
			"so far: offset 0") {
			t.Fatalf("the answer is %s", text)
		}
		leader.Kill(1)
		k.StartAll()
		if <-time.After(30 * time.Second); len(leader.Files("", "-damaged")) > 0 {
			t.Errorf("the log was set aside:\n%s", leader.Log)
		}
		if ledger, err := brokertest.ReportOf(t, k.Admin, leader.ID, "/v1/losses"); err != nil ||
			bytes.Contains(ledger, []byte("offsets 3")) {
			t.Errorf("the ledger has %s, %v", ledger, err)
		}
	})
}

// Each transaction has two tiny batches, and the second and fourth transactions are aborted. Dropping corrupt
// batches and markers must not change any transaction's outcome.
func TestGiveUp_TinyBatchesBesideMarkers(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		k := fixture.StartCompacted(t, "scrub.interval.ms", "5000", "log.cleaner.enable", "false")
		c := k.Client(kgo.TransactionalID("payer"), kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer c.Close()
		for i, keys := range []string{"ab", "cd", "ef", "gh", "ij"} {
			err := c.BeginTransaction()
			for _, key := range []byte(keys) {
				r := &kgo.Record{Topic: "kv", Key: []byte{key}, Value: []byte("1")}
				err = errors.Join(err, c.ProduceSync(t.Context(), r).FirstErr())
			}
			if err := errors.Join(err, c.EndTransaction(t.Context(), i%2 == 0)); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(brokertest.Checkpointed)
		for _, b := range k.Brokers {
			alterBatches(b, func(h record.Header) []byte {
				if h.BaseOffset == 1 {
					return []byte{1} // the batch checksum does not cover the base offset
				}
				return make([]byte, h.Size())
			}, 1, 5, 10, 11)
		}
		<-time.After(30 * time.Second)
		text := brokertest.RecoverTopic(t, k.Admin, "kv", int32(k.Leader(k.Admin, "kv", 0).ID), "three disks")
		if text != "0 offset 1, offset 5, offsets 10 to 11" {
			t.Fatalf("the answer is %s", text)
		}
		if got := committedKeys(k); got != "aefij" {
			t.Errorf("a reader of committed records gets %s", got)
		}
	})
}

func committedKeys(k *fixture.CompactedCluster) string {
	reader := k.Client(kgo.ConsumeTopics("kv"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer reader.Close()
	ctx, cancel := context.WithTimeout(k.T.Context(), 20*time.Second)
	defer cancel()
	var got []byte
	for ctx.Err() == nil {
		reader.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, r.Key...) })
	}
	return string(got)
}

// A transaction marker is destroyed on all replicas. The transaction's record, far before the marker, has
// undetected corruption on the leader only. The transaction must stay aborted.
func TestGiveUp_AMarkerWhoseRecordHasRotThatNobodyHasFound(t *testing.T) {
	for _, wrong := range [][]byte{{1}, make([]byte, record.HeaderSize)} {
		brokertest.Bubble(t, func(t *testing.T) {
			k := fixture.StartCompacted(t, "log.cleaner.enable", "false")
			c := k.Client(kgo.TransactionalID("payer"))
			defer c.Close()
			for i, key := range []string{"a", "b"} {
				r := &kgo.Record{Topic: "kv", Key: []byte(key), Value: []byte("payment")}
				err := errors.Join(c.BeginTransaction(), c.ProduceSync(t.Context(), r).FirstErr())
				putBatches(k, []string{"x=" + strings.Repeat("far", 70_000)}, []string{"y=" + strings.Repeat("far", 70_000)})
				if err := errors.Join(err, c.EndTransaction(t.Context(), i == 1)); err != nil {
					t.Fatal(err)
				}
			}
			<-time.After(brokertest.Checkpointed)
			leader := k.Leader(k.Admin, "kv", 0)
			for _, b := range k.Brokers {
				wipeBatches(b, 3)
			}
			alterBatches(leader, func(record.Header) []byte { return wrong }, 0)
			finder := k.Client(kgo.ConsumeTopics("kv"), kgo.ConsumeResetOffset(kgo.NewOffset().At(3)))
			<-time.After(5 * time.Second)
			finder.Close()
			if text := brokertest.RecoverTopic(t, k.Admin, "kv", int32(leader.ID), "three disks"); text != "0 offset 3" {
				t.Fatalf("the answer is %s", text)
			}
			if got := committedKeys(k); got != "xybxy" {
				t.Errorf("a reader of committed records gets %s", got)
			}
		})
	}
}

// wipeBatches overwrites with zeros the batches of kv-0 that have the given base offsets.
func wipeBatches(b *brokertest.Broker, bases ...kafka.Offset) {
	alterBatches(b, func(h record.Header) []byte { return make([]byte, h.Size()) }, bases...)
}

func alterBatches(b *brokertest.Broker, with func(record.Header) []byte, bases ...kafka.Offset) {
	left := len(bases)
	for _, name := range b.Files("kv-0", ".log") {
		name = path.Join(brokertest.DataDir, name)
		all, _ := vfs.ReadFile(b.Env.Disk, name, 1<<20) // a read error is reported below, as batches not found
		for at := 0; ; {
			h, err := record.ParseHeader(all[at:])
			if err != nil {
				break
			}
			if slices.Contains(bases, h.BaseOffset) && b.Env.Disk.Corrupt(name, int64(at), with(h)) == nil {
				left--
			}
			at += h.Size()
		}
	}
	if left != 0 {
		b.Cluster.T.Fatalf("broker %d lacks %d of the batches at %v", b.ID, left, bases)
	}
}
