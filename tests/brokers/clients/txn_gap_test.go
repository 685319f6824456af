package clients_test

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
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// damageLast flips a bit in each of the last n batches of a stopped broker's partition, or in all batches if there
// are fewer.
func damageLast(t *testing.T, b *brokertest.Broker, dir string, n int) {
	t.Helper()
	segment := path.Join(brokertest.DataDir, b.Files(dir, ".log")[0])
	all, err := vfs.ReadFile(b.Env.Disk, segment, 1<<20)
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
		if err := b.Env.Disk.FlipBit(segment, int64(at+record.HeaderSize+10)); err != nil {
			t.Fatal(err)
		}
	}
}

// The PrepareCommit and CompleteCommit records are corrupt on the only replica, and an operator records them as
// lost. The coordinator then sees the transaction as open, and must not abort it.
func TestTransactions_ACommitIsGivenUp(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 1)
		f.Start()
		f.CreateTopic(f.Admin, "a", 1, 1)
		f.Producer("shop", kgo.TransactionTimeout(lossTimeout)).Commit("1", "a")
		<-time.After(5 * time.Second)
		f.StopAll()
		damageLast(t, f.Brokers[0], kafka.TransactionsTopic+"-0", 2)
		f.StartAll()
		q := &kmsg.ElectLeadersRequest{ElectionType: wire.ElectionGoOn, TimeoutMillis: 10_000,
			Topics: []kmsg.ElectLeadersRequestTopic{{Topic: kafka.TransactionsTopic, Partitions: []int32{0}}}}
		q.UnknownTags.Set(wire.ForcedElectionTag, wire.ForcedElection{Broker: 1, Reason: "burnt"}.Append(nil))
		polling.Within(time.Minute).Until(f.T, "the records are given up", func() bool {
			return brokertest.Request[*kmsg.ElectLeadersResponse](t, f.Admin, q).Topics[0].Partitions[0].ErrorCode == 0
		})
		<-time.After(3 * lossTimeout)
		d := f.Describe("shop")
		if d.State != "Ongoing" {
			t.Fatalf("the coordinator has guessed: %s", d.State)
		}
		wantRefusal(f, sendMarker(f, f.Brokers[0], d, "a", true, txnmarker.CoordinatorOnly), "")
		f.Producer("shop").Commit("2", "a")
		f.WantCommitted([]string{"1", "2"}, "a")
	})
}

// All of a transaction's state is lost, so no coordinator knows it. Every partition leader must check with the
// coordinator at once, as after a forced recovery, so that the health check fails.
func TestTransactions_ABeginningIsGivenUp(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 3)
		f.AdminListeners = true
		f.Start()
		topics := []string{"a", "b", "c"}
		for i, topic := range topics {
			f.CreateOn(f.Admin, topic, 1, "1", int32(i+1))
		}
		f.Producer("shop", kgo.TransactionTimeout(10*time.Minute)).Open("1", topics...)
		<-time.After(5 * time.Second)
		f.StopAll()
		for _, b := range f.Brokers {
			damageLast(t, b, kafka.TransactionsTopic+"-0", math.MaxInt)
		}
		f.StartAll()
		<-time.After(5 * time.Second)
		if answer := brokertest.RecoverTopic(t, f.Admin, kafka.TransactionsTopic, int32(txnCoordinator(f).ID), "burnt"); answer[0] != '0' {
			t.Fatal(answer)
		}
		polling.Within(5*time.Second).Until(f.T, "each broker names the transaction", func() bool {
			return strings.Count(strings.Join(f.FailedChecks(), "\n"), "no coordinator knows it") == len(topics)
		})
	})
}
