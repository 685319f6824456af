package broker_test

import (
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
)

// ackedAlone produces with acks=1, and reports whether the write is acknowledged before any follower has fetched
// it.
func (r *rig) ackedAlone(id kafka.TopicIDPartition) bool {
	r.t.Helper()
	b := record.NewBuilder(record.Options{})
	b.Append(1000, nil, []byte("x"))
	data, err := b.Build(nil)
	if err != nil {
		r.t.Fatal(err)
	}
	p, w := r.partition(id), purgatory.New(1, func() {})
	result := p.Append(partition.AppendRequest{Records: data, Asked: 1, Wait: partition.WaitLocal, Waiter: w})
	<-time.After(time.Second)
	if result.Code != kafka.ErrNone {
		r.t.Fatal(result.Code)
	}
	acked := p.Outcome(result.Receipt, partition.WaitLocal) == kafka.ErrNone
	if acked != w.Done() {
		r.t.Errorf("acknowledged: %v, but the request is woken: %v", acked, w.Done())
	}
	return acked
}

func TestYield_IsAPromiseForOneEpoch(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := r.create("a", "2", 1, 2, 3)
		now := controller.Leadership{ID: id, Epoch: r.state(id).LeaderEpoch}
		if !r.ackedAlone(id) || r.Yield(now) || !r.ackedAlone(id) {
			t.Fatal("it yields with records that it alone has, or the refusal changes what acks=1 means")
		}
		r.catchUp(id, 2)
		r.catchUp(id, 3)
		if !r.Yield(now) || r.ackedAlone(id) || !r.Yield(now) {
			t.Fatal("it does not yield with everything committed, or acknowledges alone afterwards")
		}
		r.must(controller.ReplaceLeaders{Yielded: []controller.Leadership{now}})
		if !r.ackedAlone(id) {
			t.Error("the promise outlasts its epoch")
		}
	})
}

// A broker whose network drops large packets may be asked to yield a leadership that it has not yet seen in the
// metadata. The promise must hold once the leadership arrives.
func TestYield_CountsForWhatComesLater(t *testing.T) {
	inBubble(t, func(r *rig) {
		first := r.create("a", "2", 1, 2, 3)
		next := controller.Leadership{ID: kafka.TopicIDPartition{TopicID: first.TopicID, Partition: 1}, Epoch: r.state(first).LeaderEpoch}
		if !r.Yield(next) {
			t.Fatal("it does not yield")
		}
		r.must(controller.CreatePartitions{Topics: []controller.MorePartitions{{Topic: "a", Count: 2,
			Assignments: [][]kafka.BrokerID{{1, 2, 3}}}}})
		if r.ackedAlone(next.ID) || !r.ackedAlone(first) {
			t.Error("the promise is not kept, or is for another partition")
		}
	})
}

// When a peer link is broken, the leader removes the unreachable follower from the ISR without waiting for it to
// lag, unless the follower is needed.
func TestBrokenLinks_ALeaderLeavesOutWhomItDoesNotNeed(t *testing.T) {
	inBubble(t, func(r *rig) {
		three, two, both := r.create("a", "2", 1, 2, 3), r.create("b", "1", 1, 2), r.create("c", "3", 1, 2, 3)
		r.must(controller.NoteBrokenLinks{Pairs: []reach.Pair{reach.PairOf(1, 2)}})
		synctest.Wait()
		r.wantISR(three, 1, 3)
		r.wantISR(two, 1, 2)
		r.wantISR(both, 1, 2, 3)
		r.must(controller.NoteBrokenLinks{})
		r.catchUp(three, 2)
		synctest.Wait()
		r.wantISR(three, 1, 2, 3)
	})
}
