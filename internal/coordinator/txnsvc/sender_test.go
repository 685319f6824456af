package txnsvc

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/coordruntime/runtimetest"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/coordinator/txnmarker"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// fixture is a coordinator with one shard and no background goroutines. The test delivers the markers itself.
type fixture struct {
	*Coordinator
	t      *testing.T
	broker *runtimetest.Broker
}

func newFixture(t *testing.T) *fixture {
	b := runtimetest.New(t, kafka.TransactionsTopic, 1)
	c := &Coordinator{o: Options{Image: b.Image, Clock: b.Clock, Log: slog.New(slog.DiscardHandler)}}
	c.host = coordruntime.New(coordruntime.Options[*txn.Machine, txn.Marker]{Topic: kafka.TransactionsTopic, Broker: b,
		Image: b.Image, Wall: b.Wall, Clock: b.Clock, Log: c.o.Log, Act: c.act, New: func(s *shard) *txn.Machine {
			return txn.New(txn.Settings{MaxTimeout: time.Hour, IDExpiration: time.Hour, Epoch: s.Epoch()})
		}})
	c.sender = newSender(c)
	o := &fixture{Coordinator: c, t: t, broker: b}
	o.settle()
	return o
}

func (o *fixture) settle() {
	o.broker.Commit(0)
	for o.host.Step() == 0 {
		synctest.Wait()
	}
}

// reload reloads the shard in the same leader epoch.
func (o *fixture) reload() {
	o.host.Close()
	o.host.Reconciled()
	o.settle()
}

func (o *fixture) must(ask coordruntime.CallFunc[*txn.Machine, txn.Marker]) {
	o.t.Helper()
	ticket := o.host.Shard(0).Call(purgatory.New(1, func() {}), ask)
	o.settle()
	if code := codeIn(outcomeOf(ticket, kafka.ErrRequestTimedOut)); code != kafka.ErrNone {
		o.t.Fatal(code)
	}
}

// commit runs a version 1 transaction on one partition, up to the commit decision.
func (o *fixture) commit() {
	producer := txn.Producer{ID: 7}
	p, _ := PartitionIn(o.o.Image().TopicByName(kafka.TransactionsTopic), 0) // any partition that has a leader will do
	o.must(func(m *txn.Machine, now kafka.Timestamp, id effect.CallID) txn.Effects {
		return m.InitProducerID(now, id, txn.Client{Fresh: &producer.ID},
			&wire.InitProducerIDRequest{TransactionalID: new("a"), TransactionTimeoutMillis: 60_000, ProducerID: -1, ProducerEpoch: -1})
	})
	o.must(func(m *txn.Machine, now kafka.Timestamp, id effect.CallID) txn.Effects {
		q := txn.AddRequest{TransactionalID: "a", Producer: producer, Partitions: []txn.Partition{p}}
		return m.AddPartitions(now, id, txn.Client{}, q)
	})
	o.must(func(m *txn.Machine, now kafka.Timestamp, id effect.CallID) txn.Effects {
		return m.EndTxn(now, id, txn.Client{}, &wire.EndTxnRequest{TransactionalID: "a", ProducerID: 7, Commit: true})
	})
}

// deliver answers all due marker requests with success, and returns the markers to report as done.
func (o *fixture) deliver() (done []txnmarker.Marker) {
	requests, _, _ := o.sender.take()
	for _, r := range requests {
		answer := &wire.WriteMarkersResponse{Codes: make([]int16, len(r.Body.Markers))}
		done = append(done, o.sender.mu.outbox.Answered(0, r, answer)...)
	}
	return done
}

func (o *fixture) state() (state txn.State) {
	o.host.Shard(0).Inspect(func(m *txn.Machine) { state = m.Describe("a").Value.State })
	return state
}

// A marker completion from an earlier load of the shard is ignored. Otherwise the next transaction could begin
// while the outbox still has the marker, which in version 1 would end that transaction.
func TestSender_AReportCountsOnlyForItsLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFixture(t)
		o.commit()
		delayed := o.deliver()
		o.reload()
		o.sender.report(delayed)
		if len(delayed) != 1 || o.state() != txn.PrepareCommit {
			t.Fatalf("%v after %d report(s) of the earlier load", o.state(), len(delayed))
		}
		o.sender.report(o.deliver())
		if o.state() != txn.CompleteCommit {
			t.Fatalf("%v after the report of this load", o.state())
		}
	})
}

// A shard emits markers outside its lock, so those of a replaced shard may arrive at any time. They must not be
// sent.
func TestSender_SendsNoMarkerOfAnEarlierLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFixture(t)
		o.commit()
		before := o.host.Shard(0)
		o.reload()
		done := o.deliver()
		o.sender.report(done)
		if len(done) != 1 || o.state() != txn.CompleteCommit {
			t.Fatalf("%v after %d marker(s)", o.state(), len(done))
		}
		m := done[0]
		o.act(before, []txn.Marker{{TransactionalID: "a", Transaction: m.Transaction, Commit: true, CoordinatorEpoch: m.CoordinatorEpoch,
			Partitions: []txn.Partition{m.Partition}}})
		if late := o.deliver(); len(late) > 0 {
			t.Fatalf("sent after the transaction is complete: %+v", late)
		}
	})
}

func TestList_MeasuresAgeAtTheRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFixture(t)
		o.commit() // The transaction stays unfinished, because no marker is delivered.
		o.settle()
		<-time.After(50 * time.Millisecond)
		for age, want := range map[int64]int{40: 1, 5000: 0} {
			filter, _, _ := txn.NewFilter(&wire.ListTransactionsRequest{DurationFilterMillis: age})
			if list, _, code := o.List(t.Context(), filter); code != kafka.ErrNone || len(list) != want {
				t.Errorf("older than %d ms: %v, %s; want %d", age, list, code, want)
			}
		}
	})
}
