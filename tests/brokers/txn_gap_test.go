package brokers_test

import (
	"math"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/coordinator/txnmarker"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/protocol/wire"
)

// damageLast flips a bit in each of the last n batches of a stopped broker's partition, or in all batches if there
// are fewer.
func damageLast(t *testing.T, b *box, dir string, n int) {
	t.Helper()
	segment := path.Join(dataDir, b.files(dir, ".log")[0])
	all, err := vfs.ReadFile(b.ground.Disk, segment, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	var starts []int
	for at := 0; at < len(all); {
		h, err := record.ParseHeader(all[at:])
		if err != nil {
			t.Fatal(err)
		}
		starts, at = append(starts, at), at+h.Size()
	}
	for _, at := range starts[max(len(starts)-n, 0):] {
		if err := b.ground.Disk.FlipBit(segment, int64(at+record.HeaderSize+10)); err != nil {
			t.Fatal(err)
		}
	}
}

// The PrepareCommit and CompleteCommit records are corrupt on the only replica, and an operator records them as
// lost. The coordinator then sees the transaction as open, and must not abort it.
func TestTransactions_ACommitIsGivenUp(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 1)
		f.begin()
		f.createTopic(f.admin, "a", 1, 1)
		f.producer("shop", kgo.TransactionTimeout(lossTimeout)).commit("1", "a")
		<-time.After(5 * time.Second)
		f.stopAll()
		damageLast(t, f.boxes[0], kafka.TransactionsTopic+"-0", 2)
		f.startAll()
		q := &kmsg.ElectLeadersRequest{ElectionType: wire.ElectionGoOn, TimeoutMillis: 10_000,
			Topics: []kmsg.ElectLeadersRequestTopic{{Topic: kafka.TransactionsTopic, Partitions: []int32{0}}}}
		q.UnknownTags.Set(wire.ForcedElectionTag, wire.ForcedElection{Broker: 1, Reason: "burnt"}.Append(nil))
		f.within(time.Minute, "the records are given up", func() bool {
			return request[*kmsg.ElectLeadersResponse](t, f.admin, q).Topics[0].Partitions[0].ErrorCode == 0
		})
		<-time.After(3 * lossTimeout)
		d := f.describe("shop")
		if d.State != "Ongoing" {
			t.Fatalf("the coordinator has guessed: %s", d.State)
		}
		f.wantRefusal(f.sendMarker(f.boxes[0], d, "a", true, txnmarker.CoordinatorOnly), "")
		f.producer("shop").commit("2", "a")
		f.wantCommitted([]string{"1", "2"}, "a")
	})
}

// All of a transaction's state is lost, so no coordinator knows it. Every partition leader must check with the
// coordinator at once, as after a forced recovery, so that the health check fails.
func TestTransactions_ABeginningIsGivenUp(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 3)
		f.doors = true
		f.begin()
		topics := []string{"a", "b", "c"}
		for i, topic := range topics {
			f.createOn(f.admin, topic, 1, "1", int32(i+1))
		}
		f.producer("shop", kgo.TransactionTimeout(10*time.Minute)).open("1", topics...)
		<-time.After(5 * time.Second)
		f.stopAll()
		for _, b := range f.boxes {
			damageLast(t, b, kafka.TransactionsTopic+"-0", math.MaxInt)
		}
		f.startAll()
		<-time.After(5 * time.Second)
		if answer := goOnWith(t, f.admin, kafka.TransactionsTopic, int32(f.coordinator().id), "burnt", true); answer[0] != '0' {
			t.Fatal(answer)
		}
		f.within(5*time.Second, "each broker names the transaction", func() bool {
			return strings.Count(strings.Join(f.trouble(), "\n"), "no coordinator knows it") == len(topics)
		})
	})
}
