package api

// ElectLeaders, key 43, versions 0 to 2 (KIP-183, KIP-460).
//
//	1 the kind of election; an error for all; 2 flexible
//
// Behaviours: a partition that is led by whom the election would choose answers
// ELECTION_NOT_NEEDED; of all partitions (null), such ones are left out.
//
// Deviations from Apache Kafka:
//   - A replica that lacks acknowledged records is never elected by an unclean
//     election: ELIGIBLE_LEADERS_NOT_AVAILABLE.
//   - Election type 100 makes the named replica the leader of a partition without
//     one. A tagged field holds the broker, a reason, and whether it is only a
//     question; the answer's message says what is lost (wire.ElectionForced).

import (
	"context"
	"errors"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (a *API) electLeaders(r *Request) (*Reply, Pending) {
	q := wire.NewElectLeadersRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	if q.ElectionType == wire.ElectionForced {
		return a.forceLeaders(r, &q)
	}
	if q.ElectionType == wire.ElectionGoOn {
		return a.goOn(r, &q)
	}
	if q.ElectionType == wire.ElectionAccept {
		return a.acceptLosses(r, &q)
	}
	command := controller.ElectLeaders{Kind: controller.ElectionKind(q.ElectionType)}
	code, why := kafka.ErrNone, ""
	switch {
	case !a.may(r.Conn, wire.KeyElectLeaders, "", ""):
		code, why = kafka.ErrClusterAuthorizationFailed, needs(r.Conn, wire.KeyElectLeaders, "", "")
	case command.Kind != controller.ElectPreferred && command.Kind != controller.ElectUnclean:
		code, why = kafka.ErrInvalidRequest, "unknown kind of election"
	}
	if code != kafka.ErrNone {
		return respond(r, electionRefused(&q, code, why)), nil
	}
	if q.Topics != nil {
		command.Partitions = []kafka.TopicPartition{}
	}
	for _, t := range q.Topics {
		for _, index := range t.Partitions {
			command.Partitions = append(command.Partitions, kafka.TopicPartition{Topic: t.Topic, Partition: kafka.PartitionIndex(index)})
		}
	}
	return nil, a.later(r, millis(q.TimeoutMillis), func(ctx context.Context) wire.Message {
		reply, err := a.submitFor(ctx, r, command)
		if err != nil {
			return electionRefused(&q, codeOf(err), reasonOf(err))
		}
		return a.elected(&q, reply.Partitions)
	})
}

// forceLeaders makes the replica that an operator names the leader of partitions that
// have none.
func (a *API) forceLeaders(r *Request, q *wire.ElectLeadersRequest) (*Reply, Pending) {
	f, ok := wire.ForcedElectionOf(q, r.body)
	switch {
	case !a.may(r.Conn, wire.KeyElectLeaders, "", ""):
		return respond(r, electionRefused(q, kafka.ErrClusterAuthorizationFailed, needs(r.Conn, wire.KeyElectLeaders, "", ""))), nil
	case !ok, a.o.Logs == nil, len(q.Topics) != 1 || len(q.Topics[0].Partitions) != 1:
		return respond(r, electionRefused(q, kafka.ErrInvalidRequest, "a forced election needs one partition, one replica and a reason")), nil
	}
	tp := kafka.TopicPartition{Topic: q.Topics[0].Topic, Partition: kafka.PartitionIndex(q.Topics[0].Partitions[0])}
	return nil, a.later(r, millis(q.TimeoutMillis), func(ctx context.Context) wire.Message {
		t := a.o.Quorum.Image().Served().TopicByName(tp.Topic)
		if t == nil {
			return electionRefused(q, kafka.ErrUnknownTopicOrPartition, "no such topic")
		}
		id := kafka.TopicIDPartition{TopicID: t.ID, Partition: tp.Partition}
		if state, exists := a.o.Quorum.Image().Partition(id); exists && state.Leader == kafka.NoBroker {
			if why := a.giveUpRefusal(ctx, id); why != "" {
				return electionRefused(q, kafka.ErrPolicyViolation, why)
			}
		}
		reports := a.o.Logs(ctx, id)
		reply, err := a.submitFor(ctx, r, controller.ForceRecovery{TopicID: t.ID, Partition: tp.Partition, Broker: kafka.BrokerID(f.Broker),
			Reports: reports, Reason: f.Reason, ValidateOnly: f.ValidateOnly})
		if err != nil {
			return electionRefused(q, codeOf(err), reasonOf(err))
		}
		if !f.ValidateOnly {
			a.o.Log.Warn("an operator forced the recovery of a partition", "topic", tp.Topic, "partition", tp.Partition, "leader", f.Broker,
				"reason", f.Reason, "by", r.Conn.Principal, "what", reply.Partitions[0].Message)
		}
		return a.elected(q, reply.Partitions)
	})
}

// elected groups the outcomes by topic: those of the request, or all there are.
func (a *API) elected(q *wire.ElectLeadersRequest, results []controller.PartitionResult) *wire.ElectLeadersResponse {
	out := wire.NewElectLeadersResponse()
	at := make(map[string]int)
	name := func(topic string) {
		if _, ok := at[topic]; !ok {
			at[topic] = len(out.Topics)
			out.Topics = append(out.Topics, wire.ElectLeadersResponseTopic{Topic: topic})
		}
	}
	for _, t := range q.Topics {
		name(t.Topic)
	}
	if q.Topics == nil {
		for _, t := range a.o.Quorum.Image().Served().Topics() {
			name(t.Name)
		}
	}
	for _, x := range results {
		if q.Topics == nil && controller.ValidateTopicName(x.Topic) != nil { // a deleted topic
			continue
		}
		name(x.Topic)
		t := &out.Topics[at[x.Topic]]
		t.Partitions = append(t.Partitions, wire.ElectLeadersResponseTopicPartition{Partition: int32(x.Partition), ErrorCode: int16(x.Code), ErrorMessage: &x.Message})
	}
	return &out
}

// electionRefused answers every partition of the request with one code.
func electionRefused(q *wire.ElectLeadersRequest, code kafka.ErrorCode, why string) *wire.ElectLeadersResponse {
	out := wire.NewElectLeadersResponse()
	out.ErrorCode = int16(code)
	for _, in := range q.Topics {
		t := wire.ElectLeadersResponseTopic{Topic: in.Topic}
		for _, index := range in.Partitions {
			t.Partitions = append(t.Partitions, wire.ElectLeadersResponseTopicPartition{Partition: index, ErrorCode: int16(code), ErrorMessage: &why})
		}
		out.Topics = append(out.Topics, t)
	}
	return &out
}

// reasonOf is the text of a refusal without its code.
func reasonOf(err error) string {
	if refused, ok := errors.AsType[*controller.Error](err); ok {
		return refused.Message
	}
	return err.Error()
}
