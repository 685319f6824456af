package groupsvc

import (
	"fmt"
	"testing"
	"testing/synctest"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/coordruntime/runtimetest"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
	"holdfast/internal/storage/producer"
)

// fixture is the coordinator of group g, which consumes topic t. Producer 7 has one transaction (version 2) in each
// producer epoch.
type fixture struct {
	*Coordinator
	b    *runtimetest.Broker
	mark func(w *purgatory.Waiter, m producer.Marker) *Ticket
	// admitted lets a mutant replace the verification with which a commit is checked.
	admitted func(claim producer.Verification) producer.Verification
}

func newFixture(t *testing.T) *fixture {
	c, b := stepped(t)
	one := []kafka.BrokerID{1}
	b.Apply(&meta.TopicRecord{ID: kafka.TopicID{1}, Name: "t"}, &meta.PartitionRecord{TopicID: kafka.TopicID{1}, Replicas: one, ISR: one,
		Directories: make([]kafka.DirectoryID, 1), Leader: 1, MinISR: 1, LowestMinISR: 1, TargetReplicas: 1})
	return &fixture{Coordinator: c, b: b, admitted: func(claim producer.Verification) producer.Verification { return claim },
		mark: func(w *purgatory.Waiter, m producer.Marker) *Ticket { return c.WriteMarker(w, 0, m) }}
}

func nobody() *purgatory.Waiter { return purgatory.New(1, func() {}) }

func txnOf(epoch kafka.ProducerEpoch) producer.Txn {
	return producer.Txn{Producer: 7, Epoch: epoch, Number: int64(epoch), Version: 2}
}

func offsetAt(at int64) *wire.OffsetCommitRequest {
	q := wire.NewOffsetCommitRequest()
	q.Group, q.Generation = "g", -1
	q.Topics = []wire.OffsetCommitRequestTopic{{Topic: "t", TopicID: [16]byte{1},
		Partitions: []wire.OffsetCommitRequestTopicPartition{{Offset: at}}}}
	return &q
}

// verified runs a transactional offset commit up to its verification by the transaction coordinator. The returned
// function completes the commit.
func (d *fixture) verified(epoch kafka.ProducerEpoch) func(at int64) *Ticket {
	by := effect.Producer{ID: 7, Epoch: epoch}
	j, _ := d.BeginTransactional("g", "id", by) // an error appears later, in the ticket
	j.Claim.Txn = txnOf(epoch)
	return func(at int64) *Ticket {
		j.Claim = d.admitted(j.Claim)
		return j.Commit(nobody(), group.TxnCommitRequest{Producer: by,
			CommitRequest: group.CommitRequest{OffsetCommitRequest: offsetAt(at), Version: 5}})
	}
}

func (d *fixture) finish(epoch kafka.ProducerEpoch, commit bool) *Ticket {
	return d.mark(nobody(), producer.Marker{Txn: txnOf(epoch), MarkerEpoch: epoch + 1, Commit: commit, LeaderEpoch: d.shardOf("g").Epoch()})
}

// outcome commits the log and then returns the ticket's outcome.
func (d *fixture) outcome(t *Ticket) Outcome {
	d.b.Commit(0)
	d.steps()
	if o, ok := t.Outcome(); ok {
		return o
	}
	return Outcome{Code: kafka.ErrRequestTimedOut}
}

func (d *fixture) stable() string {
	o := d.outcome(d.Fetch(nobody(), "", wire.OffsetFetchRequestGroup{Group: "g", MemberEpoch: -1,
		Topics: []wire.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0}}}}, true, true))
	if o.Code != kafka.ErrNone {
		return o.Code.Error()
	}
	p := o.Value.(wire.OffsetFetchResponseGroup).Topics[0].Partitions[0]
	if p.ErrorCode != 0 {
		return kafka.ErrorCode(p.ErrorCode).Error()
	}
	return fmt.Sprint(p.Offset)
}

func (d *fixture) failOver() {
	d.b.Lead(0, d.shardOf("g").Epoch()+1, 2)
	d.Reconciled()
	d.b.Commit(0)
	d.steps()
}

// checkTransactions runs a committed transaction, an aborted one and a late offset commit, with coordinator
// failovers in between.
func (d *fixture) checkTransactions() (err error) {
	want := func(what string, got, want any) {
		if err == nil && fmt.Sprint(got) != fmt.Sprint(want) {
			err = fmt.Errorf("%s: %v, want %v", what, got, want)
		}
	}
	d.verified(1)(10)
	want("a second commit in one transaction", d.outcome(d.verified(1)(11)).Code, kafka.ErrNone)
	want("before the marker", d.stable(), kafka.ErrUnstableOffsetCommit)
	d.failOver()
	want("before the marker, at the next coordinator", d.stable(), kafka.ErrUnstableOffsetCommit)
	marked := d.finish(1, true)
	synctest.Wait()
	d.steps()
	_, early := marked.Outcome()
	want("an answer while only the leader has the marker", early, false)
	want("the marker", d.outcome(marked).Code, kafka.ErrNone)
	want("after the commit", d.stable(), 11)

	late := d.verified(2)
	d.verified(2)(20)
	want("the first marker again", d.outcome(d.finish(1, true)).Code, kafka.ErrNone)
	want("the abort", d.outcome(d.finish(2, false)).Code, kafka.ErrNone)
	s := d.shardOf("g")
	want("a commit that its marker has overtaken", d.outcome(late(21)).Code, kafka.ErrInvalidProducerEpoch)
	want("the groups are still there", s.Active(), true)
	want("after the abort", d.stable(), 11)
	d.failOver()
	want("after the abort, at the next coordinator", d.stable(), 11)
	return err
}

func TestTransactions_EndWithTheirMarkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if err := newFixture(t).checkTransactions(); err != nil {
			t.Fatal(err)
		}
	})
}

// Resolve ends the pending offsets of a transaction only if the transaction is in doubt.
func TestResolve_EndsPendingOffsets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newFixture(t)
		d.outcome(d.verified(1)(10))
		if o := d.outcome(d.Resolve(nobody(), 0, 7, 0, true)); o.Code != kafka.ErrInvalidTxnState || len(d.Pending()) != 1 {
			t.Fatalf("without a doubt: %v, and pending are %+v", o.Code, d.Pending())
		}
		d.b.Partitions[0].Transactions().MarkInDoubt(7, 0, "no coordinator knows it")
		if o := d.outcome(d.Resolve(nobody(), 0, 7, 0, true)); o.Code != kafka.ErrNone || d.stable() != "10" {
			t.Errorf("in doubt: %v, and the group is at %s", o.Code, d.stable())
		}
	})
}

var fixtureMutants = map[string]func(d *fixture){
	"markers go past the shard": func(d *fixture) {
		d.mark = func(w *purgatory.Waiter, m producer.Marker) *Ticket {
			s := d.shardOf("g")
			return s.CallAfter(w, func(w *purgatory.Waiter) (partition.Receipt, kafka.ErrorCode) {
				ending := s.Partition().Transactions().End(m, w)
				return ending.Receipt, ending.Code
			}, func(m *groups, now kafka.Timestamp, id group.CallID) group.Effects {
				return m.EndTransaction(now, id, group.Marker{})
			})
		}
	},
	"a marker is answered when it is appended": func(d *fixture) {
		d.mark = func(w *purgatory.Waiter, m producer.Marker) *Ticket {
			d.WriteMarker(nobody(), 0, m)
			return Refused(w, kafka.ErrNone)
		}
	},
	"a commit that was verified once is admitted": func(d *fixture) {
		d.admitted = func(claim producer.Verification) producer.Verification {
			if d.b.Partitions[0].Transactions().Admit(claim, 7, claim.Txn.Epoch) != kafka.ErrNone {
				claim.Txn = txnOf(100)
			}
			return claim
		}
	},
}

func TestTransactions_MutantsAreRefuted(t *testing.T) {
	for name, mutate := range fixtureMutants {
		synctest.Test(t, func(t *testing.T) {
			d := newFixture(t)
			mutate(d)
			if err := d.checkTransactions(); err == nil {
				t.Errorf("mutant %q was not refuted", name)
			} else {
				t.Logf("mutant %q: %v", name, err)
			}
		})
	}
}
