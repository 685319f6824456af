package txn

import (
	"testing"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

var testSettings = Settings{MaxTimeout: 15 * time.Minute, IDExpiration: 7 * 24 * time.Hour}

const (
	minute    = 60_000
	wallAhead = 1_800_000_000_000 // offset of the wall clock from the time passed to calls
)

func part(index int) Partition {
	return Partition{Topic: "orders", ID: kafka.TopicID{1}, Index: kafka.PartitionIndex(index)}
}

// fixture drives a Machine whose records are committed immediately.
type fixture struct {
	untrustedTime kafka.Timestamp
	t             testing.TB
	settings      Settings
	m             *Machine
	now           kafka.Timestamp
	skew          kafka.Timestamp
	room          effect.Room
	log           []effect.Stored
	markers       []Marker
	replies       map[effect.CallID]effect.Reply
	calls         effect.CallID
	fresh         kafka.ProducerID
}

func newFixture(t testing.TB) *fixture {
	d := &fixture{t: t, settings: testSettings, replies: map[effect.CallID]effect.Reply{}, fresh: 1000}
	d.load()
	return d
}

// load simulates a coordinator failover by replaying the log into a new Machine.
func (d *fixture) load() {
	d.settings.Epoch++
	d.m, d.markers = New(d.settings), nil
	for _, r := range d.log {
		if err := d.m.Replay(r); err != nil {
			d.t.Fatal(err)
		}
	}
	d.take(d.at().Loaded(d.now))
}

func (d *fixture) at() *Machine {
	d.m.At(effect.Moment{Now: d.now, Wall: d.now + wallAhead + d.skew, UntrustedTime: d.untrustedTime, Room: d.room})
	return d.m
}

func (d *fixture) take(e Effects) {
	d.t.Helper()
	bytes := batchOverhead
	for _, r := range e.Records {
		d.log = append(d.log, effect.Stored{Record: r, LeaderEpoch: d.settings.Epoch})
		bytes += len(r.Key) + len(r.Value) + recordOverhead
	}
	if bytes > d.m.settings.MaxBatchBytes || len(e.Records) > 0 && d.room == effect.NoRoom {
		d.t.Fatalf("the log refuses a batch of %d bytes", bytes)
	}
	for _, a := range e.Actions {
		d.markers = append(d.markers, a.Value)
	}
	for _, r := range e.Replies {
		d.replies[r.Call] = r
	}
}

// call runs f and returns the response, or nil if the response is deferred.
func (d *fixture) call(f func(m *Machine, id effect.CallID) Effects) any {
	d.calls++
	d.take(f(d.at(), d.calls))
	return d.replies[d.calls].Response
}

// parked is the pseudo error code of a call that has no response yet.
const parked kafka.ErrorCode = -999

func outcomeOf(response any) (Producer, kafka.ErrorCode) {
	switch r := response.(type) {
	case *wire.InitProducerIDResponse:
		return Producer{ID: kafka.ProducerID(r.ProducerID), Epoch: kafka.ProducerEpoch(r.ProducerEpoch)}, kafka.ErrorCode(r.ErrorCode)
	case *wire.EndTxnResponse:
		return Producer{ID: kafka.ProducerID(r.ProducerID), Epoch: kafka.ProducerEpoch(r.ProducerEpoch)}, kafka.ErrorCode(r.ErrorCode)
	case *Admission:
		return r.Transaction.Producer, r.Code
	}
	return noProducer, parked
}

// ask makes a client call, and repeats it with a new producer ID if the Machine asks for one.
func (d *fixture) ask(version int16, f func(m *Machine, id effect.CallID, from Client) Effects) (Producer, kafka.ErrorCode) {
	from := Client{Version: version}
	try := func(m *Machine, id effect.CallID) Effects { return f(m, id, from) }
	p, code := outcomeOf(d.call(try))
	if code != ErrNeedsProducerID {
		return p, code
	}
	d.fresh++
	fresh := d.fresh
	from.Fresh = &fresh
	return outcomeOf(d.call(try))
}

func initOf(id string, p Producer, timeout int32) *wire.InitProducerIDRequest {
	return &wire.InitProducerIDRequest{
		TransactionalID: &id, TransactionTimeoutMillis: timeout, ProducerID: int64(p.ID), ProducerEpoch: int16(p.Epoch),
	}
}

func endOf(id string, p Producer, commit bool) *wire.EndTxnRequest {
	return &wire.EndTxnRequest{TransactionalID: id, ProducerID: int64(p.ID), ProducerEpoch: int16(p.Epoch), Commit: commit}
}

func (d *fixture) initWith(version int16, q *wire.InitProducerIDRequest) (Producer, kafka.ErrorCode) {
	return d.ask(version, func(m *Machine, id effect.CallID, from Client) Effects { return m.InitProducerID(d.now, id, from, q) })
}

// start initializes a new producer for the transactional ID, with a transaction timeout of one minute.
func (d *fixture) start(id string) Producer {
	d.t.Helper()
	p, code := d.initWith(5, initOf(id, noProducer, minute))
	d.want("InitProducerId", code, kafka.ErrNone)
	return p
}

func (d *fixture) add(id string, p Producer, partitions ...Partition) kafka.ErrorCode {
	_, code := d.ask(3, func(m *Machine, call effect.CallID, from Client) Effects {
		return m.AddPartitions(d.now, call, from, AddRequest{id, p, partitions})
	})
	return code
}

func (d *fixture) verify(id string, p Producer, add bool, partitions ...Partition) kafka.ErrorCode {
	_, code := outcomeOf(d.call(func(m *Machine, call effect.CallID) Effects {
		return m.Verify(d.now, call, VerifyRequest{AddRequest{id, p, partitions}, add, 100 * time.Millisecond})
	}))
	return code
}

func (d *fixture) end(version int16, id string, p Producer, commit bool) (Producer, kafka.ErrorCode) {
	return d.ask(version, func(m *Machine, call effect.CallID, from Client) Effects {
		return m.EndTxn(d.now, call, from, endOf(id, p, commit))
	})
}

func (d *fixture) abort(id string, only *Producer) kafka.ErrorCode {
	return second(outcomeOf(d.call(func(m *Machine, call effect.CallID) Effects { return m.Abort(d.now, call, id, only) })))
}

func (d *fixture) resolve(id string, commit bool) kafka.ErrorCode {
	return second(outcomeOf(d.call(func(m *Machine, call effect.CallID) Effects { return m.Resolve(d.now, call, id, commit) })))
}

func second(_ Producer, code kafka.ErrorCode) kafka.ErrorCode { return code }

// deliver reports all pending transaction markers as written, and returns them.
func (d *fixture) deliver() []Marker {
	markers := d.markers
	d.markers = nil
	for _, k := range markers {
		d.take(d.at().MarkerDone(d.now, k.TransactionalID, k.Transaction, k.Partitions))
	}
	return markers
}

// pass advances time by `ms` milliseconds, running each tick that becomes due.
func (d *fixture) pass(ms kafka.Timestamp) {
	end := d.now + ms
	for at, ok := d.m.Next(); ok && at <= end; at, ok = d.m.Next() {
		d.now = max(d.now, at)
		d.take(d.at().Tick(d.now))
	}
	d.now = end
}

func (d *fixture) want(what string, got, want kafka.ErrorCode) {
	d.t.Helper()
	if got != want {
		d.t.Fatalf("%s: %v, want %v", what, got, want)
	}
}

// must fails the test if a setup step returns an error code.
func (d *fixture) must(code kafka.ErrorCode) {
	d.t.Helper()
	d.want("a step that prepares the test", code, kafka.ErrNone)
}

func (d *fixture) wantState(id string, want State) {
	d.t.Helper()
	if got := d.m.Describe(id).Value; !got.Found || got.State != want {
		d.t.Fatalf("%s is %+v, want %v", id, got, want)
	}
}
