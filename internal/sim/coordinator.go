package sim

import (
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/delivery"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/host"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/partition"
	"holdfast/internal/replication/purgatory"
)

type shard = host.Shard[*txn.Machine, txn.Marker]

// coordinator is a process's part in transactions: the shards that it leads, and the markers that they wait for.
type coordinator struct {
	n      *node
	host   *host.Host[*txn.Machine, txn.Marker]
	outbox delivery.Outbox
}

const (
	shards       = 2
	answerWithin = 100 * time.Millisecond // how long a marker or a verification waits at its broker
	brokerLimit  = 400 * time.Millisecond // how long a broker waits for that answer
)

var txnSettings = txn.Settings{MaxTimeout: time.Minute, IDExpiration: 24 * time.Hour}

func newCoordinator(n *node) *coordinator {
	c := &coordinator{n: n}
	c.host = host.New(host.Options[*txn.Machine, txn.Marker]{Topic: kafka.TransactionsTopic, Noun: "transactions", Broker: hosted{n},
		Image: func() *meta.Image { return n.quorum.Image() }, Clock: n.w.clock, Log: n.log(), New: c.newMachine,
		Wall: func() kafka.Timestamp { return kafka.Timestamp(n.clock.Now().UnixMilli()) },
		Act: func(s *shard, markers []txn.Marker) {
			for _, k := range markers {
				n.w.note("%s sends %+v", n, k)
				c.outbox.Add(s.Index(), k)
			}
		}})
	return c
}

func (c *coordinator) newMachine(s *shard) *txn.Machine {
	settings := txnSettings
	settings.Epoch, settings.FirstConnection = s.Epoch(), c.n.w.load.transactions.connections+1
	settings.TruncatedAt, settings.RecoveredAt = s.Forced().LostAt(), s.Forced().RecoveredAt()
	m := txn.New(settings)
	for id := range wornIDs {
		if name := transactionalID(id); host.PartitionOf(name, shards) == s.Index() {
			if err := m.Replay(effect.Stored{Record: worn()[id]}); err != nil {
				c.n.w.find("the record of %s is not read: %v", name, err)
			}
		}
	}
	return m
}

// wornIDs is how many transactional ids begin at epoch 32,760: one of each version.
const wornIDs = 2

// worn are the records that these ids have from before the world. They stand before every record of the log.
var worn = sync.OnceValue(func() (records [wornIDs]effect.Record) {
	m := txn.New(txnSettings)
	m.Loaded(0)
	m.At(effect.Moment{Wall: kafka.Timestamp(epochOfWorld.UnixMilli())})
	for id := range records {
		fresh := firstTransactionalProducer + kafka.ProducerID(id)
		q := initRequest(transactionalID(id), noProducer)
		for range 32_760 {
			records[id] = m.InitProducerID(0, 0, txn.Client{Fresh: &fresh}, q).Records[0]
		}
	}
	return records
})

// hosted are the partitions of a process, as its coordinators see them.
type hosted struct{ n *node }

// ByID implements host.Partitions.
func (c hosted) ByID(topic kafka.TopicID, index kafka.PartitionIndex) (*partition.Partition, kafka.ErrorCode) {
	r := c.n.replicas[kafka.TopicIDPartition{TopicID: topic, Partition: index}]
	if r == nil {
		return nil, kafka.ErrNotLeaderOrFollower
	}
	return r.p, kafka.ErrNone
}

// Failed implements host.Partitions.
func (hosted) Failed() map[kafka.TopicIDPartition]error { return nil }

// Leader implements delivery.View.
func (c *coordinator) Leader(id kafka.TopicIDPartition) (delivery.Leader, bool) {
	p, known := c.n.quorum.Image().Partition(id)
	if !known {
		return delivery.Leader{}, false
	}
	return delivery.Leader{Broker: p.Leader, Epoch: p.LeaderEpoch}, true
}

// Coordinates implements delivery.View.
func (c *coordinator) Coordinates(index kafka.PartitionIndex, epoch kafka.LeaderEpoch) bool {
	s := c.host.Shard(index)
	return s != nil && s.Epoch() == epoch
}

// reconciled tells that the partitions may have changed. A world without transactions has no coordinators.
func (c *coordinator) reconciled() {
	if c != nil {
		c.host.Reconciled()
	}
}

// work does what is due. It follows every event of the process, and those come more often than any deadline needs.
func (c *coordinator) work() {
	if c == nil || c.n.disk.Crashed() {
		return
	}
	c.host.Step()
	requests, confirmation := c.outbox.Take(c.host.Now(), c)
	if confirmation != nil {
		c.confirm(confirmation)
	}
	for _, r := range requests {
		to := c.n.w.node(r.Broker)
		if c.n.w.chance(stragglers) {
			c.n.w.load.transactions.straggle(to, func() { leader{to}.writeMarkers(&r.Body, func(*wire.WriteMarkersResponse) {}) })
		}
		ask(c.n.w, rpc[*wire.WriteMarkersResponse]{from: c.n, to: to, limit: brokerLimit,
			handle: func(reply func(*wire.WriteMarkersResponse)) { leader{to}.writeMarkers(&r.Body, reply) },
			done:   func(answer *wire.WriteMarkersResponse, _ bool) { c.report(c.outbox.Answered(c.host.Now(), r, answer)) }})
	}
	if w := c.n.w; len(requests) > 0 && w.load.transactions.trap && !w.healing && c.n.mayLosePower() {
		w.load.transactions.trap = false
		w.happened("power cut", "%s, which has just sent markers", c.n)
		c.n.die(death{kind: powerDrop, back: w.plan.downtime(w)})
	}
}

// confirm finds out whether a topic is purged, or the metadata here is behind.
func (c *coordinator) confirm(asked *delivery.Confirmation) {
	c.n.askWhetherCurrent(func(isCurrent bool) {
		var current delivery.View
		if isCurrent {
			current = c
		}
		c.report(c.outbox.Confirmed(c.host.Now(), asked, current))
	})
}

// askWhetherCurrent tells whether the metadata here has all that was committed before the call.
func (n *node) askWhetherCurrent(tell func(isCurrent bool)) {
	n.submit(controller.Confirm(), func(reply controller.Reply, err error) {
		n.after(0, func() { tell(err == nil && n.quorum.Image().Offset() >= reply.Offset) })
	})
}

func (c *coordinator) report(done []delivery.Marker) {
	for _, k := range done {
		if c.Coordinates(k.Shard, k.CoordinatorEpoch) {
			c.host.Shard(k.Shard).Tell(func(m *txn.Machine, now kafka.Timestamp) txn.Effects {
				return m.MarkerDone(now, k.TransactionalID, k.Transaction, []txn.Partition{k.Partition})
			})
		}
	}
}

// ruling is a coordinator's answer, of whatever kind.
type ruling struct {
	code        kafka.ErrorCode
	producer    txn.Producer    // InitProducerId, EndTxn
	transaction txn.Transaction // AddPartitionsToTxn, a verification
}

func rulingOf(o host.Outcome) ruling {
	of := func(code int16, id int64, epoch int16) ruling {
		return ruling{code: kafka.ErrorCode(code), producer: txn.Producer{ID: kafka.ProducerID(id), Epoch: kafka.ProducerEpoch(epoch)}}
	}
	switch r := o.Value.(type) {
	case *wire.InitProducerIDResponse:
		return of(r.ErrorCode, r.ProducerID, r.ProducerEpoch)
	case *wire.EndTxnResponse:
		return of(r.ErrorCode, r.ProducerID, r.ProducerEpoch)
	case *txn.Admission:
		return ruling{code: r.Code, transaction: r.Transaction}
	}
	return ruling{code: o.Code}
}

// question is a request to a machine.
type question func(m *txn.Machine, now kafka.Timestamp, call effect.CallID, from txn.Client) txn.Effects

// call answers a request about a transactional id.
func (c *coordinator) call(id string, from txn.Client, q question, reply func(ruling)) {
	var ticket *host.Ticket
	answer := func() {
		outcome, _ := ticket.Outcome() // the waiter was told
		v := rulingOf(outcome)
		if v.code != txn.ErrNeedsProducerID {
			reply(v)
			return
		}
		from.Fresh = new(c.n.w.load.transactions.freshProducer())
		c.call(id, from, q, reply)
	}
	waiter := purgatory.New(1, func() { c.n.after(0, answer) })
	ticket = c.host.ShardOf(id).Call(waiter, func(m *txn.Machine, now kafka.Timestamp, call effect.CallID) txn.Effects {
		effects := q(m, now, call, from)
		if c.n.w.plant.markEarly {
			for i := range effects.Actions {
				effects.Actions[i].After = 0
			}
		}
		return effects
	})
}
