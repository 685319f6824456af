package api

// FindCoordinator, key 10, versions 0 to 6.
//
//	1 transaction coordinators; 3 flexible; 4 several keys at once (KIP-699)
//	6 share groups (KIP-932)
//
// A group is coordinated by the leader of its partition of __consumer_offsets, a transactional
// id by that of its partition of __transaction_state. Each topic is made when somebody first asks.
//
// Deviations from Apache Kafka:
//   - The request waits while the internal topic is being created, instead of
//     COORDINATOR_NOT_AVAILABLE. For a group, it also waits until this broker has loaded its part of the new topic.
//   - A broker without contact with the controller names no coordinator that may have been replaced (isolated.go).

import (
	"context"
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/config"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
)

// Coordinator types on the wire.
const (
	coordinatorGroup       = 0
	coordinatorTransaction = 1
)

// coordinatorKind is what differs between the coordinators of groups and those of transactions.
type coordinatorKind struct {
	topic     string
	create    func(*config.Broker) controller.CreateTopics
	field     string // in the table of rights
	all, each string // for messages
}

var (
	groupCoordinators = coordinatorKind{topic: kafka.OffsetsTopic, create: controller.CreateOffsetsTopic, field: "Groups",
		all: "consumer groups", each: "group"}
	transactionCoordinators = coordinatorKind{topic: kafka.TransactionsTopic, field: "TransactionalIDs",
		create: func(s *config.Broker) controller.CreateTopics {
			return controller.CreateTransactionsTopic(s.Transactions)
		},
		all: "transactions", each: "transactional id"}

	coordinatorKinds = map[int8]*coordinatorKind{coordinatorGroup: &groupCoordinators, coordinatorTransaction: &transactionCoordinators}
)

func (a *API) findCoordinator(r *Request) (*Reply, Pending) {
	q := wire.NewFindCoordinatorRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	kind := coordinatorKinds[q.CoordinatorType]
	if kind == &groupCoordinators {
		a.noteLookup(r, &q)
	}
	isMissing := kind != nil && a.o.Quorum.Image().TopicByName(kind.topic) == nil
	creates := isMissing && (kind == &groupCoordinators || a.wantsTransactions(r, &q))
	if creates || kind == &groupCoordinators && a.isOpeningOffsets() {
		kept := &Request{Conn: r.Conn, Received: r.Received, Header: r.Header}
		return nil, a.later(r, commandWait, func(ctx context.Context) wire.Message {
			if creates {
				a.makeInternalTopic(ctx, kind)
			}
			if kind == &groupCoordinators {
				a.awaitOffsetsOpened(ctx)
			}
			return a.coordinators(kept, &q)
		})
	}
	return a.closeIfAskedAgain(r, respond(r, a.coordinators(r, &q))), nil
}

// A request waits for a new __consumer_offsets at most openingWait, and checks every openingPoll.
const openingWait, openingPoll = 5 * time.Second, 5 * time.Millisecond

// isOpeningOffsets reports whether this broker is the first leader of a partition of __consumer_offsets, and has yet to load it.
func (a *API) isOpeningOffsets() bool {
	if a.offsetsOpened.Load() {
		return false
	}
	t := a.o.Quorum.Image().TopicByName(kafka.OffsetsTopic)
	if t == nil {
		return false
	}
	isNew := func(p kafka.PartitionIndex) bool {
		return int(p) < len(t.Partitions) && t.Partitions[p].LeaderEpoch == 0
	}
	if slices.ContainsFunc(a.o.Coord.State(a.o.Self).Unloaded, isNew) {
		return true
	}
	a.offsetsOpened.Store(true)
	return false
}

// awaitOffsetsOpened waits while isOpeningOffsets holds. Refusing the first consumer instead would cost librdkafka one to three
// seconds. FindCoordinator waits, and so do the requests that join a group, because another broker may have named this one. After one
// timeout no request waits again, so that a log that cannot be opened does not delay the groups of other partitions.
func (a *API) awaitOffsetsOpened(ctx context.Context) {
	for waited := time.Duration(0); a.isOpeningOffsets() && clock.Wait(ctx, a.o.Clock, openingPoll, nil); waited += openingPoll {
		if waited >= openingWait {
			a.offsetsOpened.Store(true)
		}
	}
}

// awaitOffsetsOpenedInReader is awaitOffsetsOpened for a handler that runs in its connection's reader.
func (a *API) awaitOffsetsOpenedInReader() {
	if a.isOpeningOffsets() {
		ctx, end := inReader()
		defer end()
		a.awaitOffsetsOpened(ctx)
	}
}

// wantsTransactions reports whether the request names a transactional id that will not be refused.
func (a *API) wantsTransactions(r *Request, q *wire.FindCoordinatorRequest) bool {
	ids := q.CoordinatorKeys
	if r.Header.Version < 4 {
		ids = []string{q.CoordinatorKey}
	}
	return slices.ContainsFunc(ids, func(id string) bool {
		return a.sees(r.Conn, wire.KeyFindCoordinator, transactionCoordinators.field, id)
	})
}

// makeInternalTopic makes the topic of a kind of coordinators. Where that fails, the
// clients find no coordinator and ask again.
func (a *API) makeInternalTopic(ctx context.Context, kind *coordinatorKind) {
	failed := "the internal topic of " + kind.all + " cannot be created"
	reply, err := a.submit(ctx, kind.create(a.settings()))
	if errors.Is(err, context.Canceled) { // the client has gone, as librdkafka does from the broker that it asked first
		return
	}
	if err != nil {
		a.o.Log.Warn(failed, "error", err)
		return
	}
	switch t := reply.Topics[0]; t.Code {
	case kafka.ErrNone:
		a.o.Log.Info("internal topic of "+kind.all+" created", "topic", t.Name, "partitions", t.Partitions, "replicas", t.ReplicationFactor)
	case kafka.ErrTopicAlreadyExists:
	default:
		a.o.Log.Warn(failed, "error", t.Message)
	}
}

func (a *API) coordinators(r *Request, q *wire.FindCoordinatorRequest) *wire.FindCoordinatorResponse {
	out := wire.NewFindCoordinatorResponse()
	if r.Header.Version < 4 {
		c := a.coordinator(r, q.CoordinatorKey, q.CoordinatorType)
		out.ErrorCode, out.ErrorMessage, out.NodeID, out.Host, out.Port = c.ErrorCode, c.ErrorMessage, c.NodeID, c.Host, c.Port
		return &out
	}
	for _, key := range q.CoordinatorKeys {
		out.Coordinators = append(out.Coordinators, a.coordinator(r, key, q.CoordinatorType))
	}
	return &out
}

func (a *API) coordinator(r *Request, key string, keyType int8) wire.FindCoordinatorResponseCoordinator {
	c := wire.FindCoordinatorResponseCoordinator{Key: key, NodeID: -1, Port: -1}
	refuse := func(code kafka.ErrorCode, why string) wire.FindCoordinatorResponseCoordinator {
		c.ErrorCode, c.ErrorMessage = int16(code), &why
		return c
	}
	kind := coordinatorKinds[keyType]
	switch {
	case kind == nil:
		return refuse(kafka.ErrInvalidRequest, "unknown coordinator type")
	case !a.may(r.Conn, wire.KeyFindCoordinator, kind.field, key):
		if kind == &groupCoordinators {
			a.noteDeniedGroup(r, access.Describe, key)
		}
		lacking := a.permissionFor(wire.KeyFindCoordinator, kind.field)
		return refuse(lacking.refusal(), lacking.lackedBy(r.Conn, key))
	}
	image := a.o.Quorum.Image()
	t := image.TopicByName(kind.topic)
	if t == nil {
		return refuse(kafka.ErrCoordinatorNotAvailable, "the internal topic of "+kind.all+" does not exist yet")
	}
	p := t.Partitions[groupsvc.PartitionOf(key, len(t.Partitions))]
	if a.mayHaveOtherLeader(p) {
		return refuse(kafka.ErrCoordinatorNotAvailable, "this broker has no contact with the controller, and does not know the "+
			"coordinator of the "+kind.each+": ask another broker")
	}
	leader := p.Leader
	if b := image.Broker(leader); b != nil && !b.Fenced {
		if e, ok := b.Endpoint(r.Conn.Listener); ok {
			c.NodeID, c.Host, c.Port = int32(leader), e.Host, e.Port
			return c
		}
	}
	return refuse(kafka.ErrCoordinatorNotAvailable, "the coordinator of the "+kind.each+" is not available")
}
