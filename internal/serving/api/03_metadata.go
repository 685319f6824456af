package api

// Metadata, key 3, versions 0 to 13.
//
//	1  null topics mean all; controller; 2 cluster id; 4 auto-creation asked for
//	5  offline replicas; 7 leader epochs; 8 authorised operations (KIP-430)
//	9  flexible; 10 topic ids (KIP-516); 12 look-up by id; 13 an error for all
//
// Behaviours: brokers are named by the endpoint of the listener that the request
// came in through; a topic that is missing is created when both the client and
// auto.create.topics.enable allow it.
//
// Deviations from Apache Kafka:
//   - Versions 10 and 11 look topics up by id, too.
//   - A request may ask for some topics by id and for others by name; Kafka then ignores the names.
//   - The answer to a client that has a topic created waits for it, and has it.
//   - Authorised operations on the cluster do not include ClusterAction, which only
//     brokers perform.
//   - librdkafka is shown a dead broker for two seconds after it was fenced, but not as a leader (metadata_dead.go).
//   - A client that leaves a large answer unread loses its connection when others need the memory (metadata_shared.go).

import (
	"context"
	"errors"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/access"
)

func (a *API) metadata(r *Request) (*Reply, Pending) {
	q := wire.NewMetadataRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	v := r.Header.Version
	for i := range q.Topics {
		if q.Topics[i].TopicID != [16]byte{} { // an id wins: Java sends the name "" with it
			q.Topics[i].Topic = nil
		}
	}
	a.noteDeletedTopics(r, &q)
	if missing := a.missingTopics(r.Conn, &q, v); len(missing) > 0 {
		who := r.sender()
		return nil, a.later(r, commandWait, func(ctx context.Context) wire.Message {
			a.autoCreate(ctx, r, missing)
			answer := a.describeNamed(r.Conn, &q, v)
			a.noteMissingTopics(who, answer, true)
			a.noteDeniedTopics(r.Conn, who, answer)
			return answer
		})
	}
	if allTopics(&q, v) {
		return a.closeIfAskedAgain(r, a.respondWithAll(r, &q)), nil
	}
	answer := a.describeNamed(r.Conn, &q, v)
	unknown := slices.IndexFunc(answer.topics.topics, listedTopic.isUnknownName)
	if unknown >= 0 && wantsCreation(&q, v) && !a.settings().AutoCreateTopics {
		a.complain(r, kafka.ErrUnknownTopicOrPartition, *answer.topics.topics[unknown].name(),
			"the topic does not exist: create it, or set "+
				"auto.create.topics.enable=true (KAFKA_AUTO_CREATE_TOPICS_ENABLE), which is Kafka's default")
	}
	if unknown >= 0 || slices.ContainsFunc(answer.topics.topics, listedTopic.isDeniedName) {
		a.noteMissingTopics(r.sender(), answer, wantsCreation(&q, v))
		a.noteDeniedTopics(r.Conn, r.sender(), answer)
	}
	if answer.topics.partitions <= ownPartitionsMax {
		return a.closeIfAskedAgain(r, respond(r, answer)), nil
	}
	return a.closeIfAskedAgain(r, a.listings.respond(r, func() metadataAnswer { return answer })), nil
}

func (a *API) respondWithAll(r *Request, q *wire.MetadataRequest) *Reply {
	since := a.o.Quorum.Image()
	if since.PartitionCount() <= ownPartitionsMax {
		return respond(r, a.describeAll(r.Conn, q, r.Header.Version, since))
	}
	return a.listings.respond(r, func() metadataAnswer {
		return a.describeAll(r.Conn, q, r.Header.Version, a.listings.imageFor(since, a.o.Quorum.Image()))
	})
}

func wantsCreation(q *wire.MetadataRequest, version int16) bool {
	return version < 4 || q.AllowAutoTopicCreation
}

// allTopics reports whether the request asks for every topic.
func allTopics(q *wire.MetadataRequest, version int16) bool {
	return q.Topics == nil || version == 0 && len(q.Topics) == 0
}

// missingTopics are the names asked for that no topic has and that the client may have made
// into one, each once.
func (a *API) missingTopics(c *Conn, q *wire.MetadataRequest, version int16) (names []string) {
	if allTopics(q, version) || !a.autoCreates(q, version) {
		return nil
	}
	image := a.o.Quorum.Image()
	for _, t := range q.Topics {
		if t.Topic != nil && image.Served().TopicByName(*t.Topic) == nil && controller.ValidateNewTopicName(*t.Topic) == nil &&
			a.may(c, wire.KeyMetadata, "Topics", *t.Topic) && a.may(c, wire.KeyMetadata, "AllowAutoTopicCreation", *t.Topic) {
			names = append(names, *t.Topic)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (a *API) autoCreates(q *wire.MetadataRequest, version int16) bool {
	return wantsCreation(q, version) && a.settings().AutoCreateTopics
}

// autoCreate makes the topics, each with the cluster's defaults; the internal
// topic of groups as its coordinator wants it. The internal topic of transactions
// is never made by a client's wish.
func (a *API) autoCreate(ctx context.Context, r *Request, names []string) {
	command := controller.CreateTopics{}
	for _, name := range names {
		switch {
		case name == groupsvc.OffsetsTopic:
			command.Topics = append(command.Topics, controller.CreateOffsetsTopic(a.settings()).Topics...)
		case !kafka.IsInternalTopic(name):
			command.Topics = append(command.Topics, controller.NewTopic{Name: name, Partitions: controller.Default, ReplicationFactor: controller.Default})
		}
	}
	if len(command.Topics) == 0 {
		return
	}
	reply, err := a.submitFor(ctx, r, command)
	if errors.Is(err, context.Canceled) { // the client has gone, as librdkafka does from the broker that it asked first
		return
	}
	if err != nil {
		a.o.Log.Warn("auto-creation failed", "client", r.Conn.Client, "topics", len(names), "error", err)
		return
	}
	for _, t := range reply.Topics {
		switch t.Code {
		case kafka.ErrNone:
			a.o.Log.Info("topic created because a client used it", "client", r.Conn.Client, "topic", t.Name, "partitions", t.Partitions)
		case kafka.ErrTopicAlreadyExists: // somebody else was faster
		default:
			a.o.Log.Warn("topic not created, though a client used it", "client", r.Conn.Client, "topic", t.Name, "error", t.Message)
		}
	}
}

// describeBrokers is an answer that lists no topic yet.
func (a *API) describeBrokers(c *Conn, q *wire.MetadataRequest, version int16, image *meta.Image) metadataAnswer {
	out := wire.NewMetadataResponse()
	id := image.ClusterID().String()
	out.ClusterID = &id
	out.ControllerID = int32(a.controllerFor(c, image))
	for _, b := range image.Hosts() {
		if e, ok := b.Endpoint(c.Listener); ok && a.listsBroker(c, b) {
			out.Brokers = append(out.Brokers, wire.MetadataResponseBroker{NodeID: int32(b.ID), Host: e.Host, Port: e.Port, Rack: rack(b)})
		}
	}
	if q.IncludeClusterAuthorizedOperations {
		out.AuthorizedOperations = a.clusterOperations(c, wire.KeyMetadata, "IncludeClusterAuthorizedOperations")
	}
	return metadataAnswer{&out, newTopicListing(c, image, version)}
}

func (a *API) describeAll(c *Conn, q *wire.MetadataRequest, version int16, image *meta.Image) metadataAnswer {
	out := a.describeBrokers(c, q, version, image)
	for _, t := range image.Served().Topics() {
		if a.sees(c, wire.KeyMetadata, "Topics", t.Name) {
			out.topics.add(a.withOperations(c, q, listedTopic{topic: t}))
		}
	}
	return out
}

func (a *API) describeNamed(c *Conn, q *wire.MetadataRequest, version int16) metadataAnswer {
	image := a.o.Quorum.Image()
	out := a.describeBrokers(c, q, version, image)
	type topic struct {
		name string
		id   [16]byte
	}
	q.Topics = firsts(q.Topics, func(t *wire.MetadataRequestTopic) topic {
		if t.Topic != nil {
			return topic{name: *t.Topic}
		}
		return topic{id: t.TopicID}
	})
	for i := range q.Topics {
		out.topics.add(a.withOperations(c, q, a.metadataTopic(c, image, &q.Topics[i], a.autoCreates(q, version))))
	}
	return out
}

// withOperations adds what may be done to a topic, where that was asked (KIP-430).
func (a *API) withOperations(c *Conn, q *wire.MetadataRequest, t listedTopic) listedTopic {
	t.operations = wire.NewMetadataResponseTopic().AuthorizedOperations
	if q.IncludeTopicAuthorizedOperations && (t.code == kafka.ErrNone || t.isUnknownName()) {
		t.operations = a.operationsOn(c, access.Topic, *t.name())
	}
	return t
}

func rack(b *meta.Broker) *string {
	if b.Rack == "" {
		return nil
	}
	return &b.Rack
}

func (a *API) metadataTopic(c *Conn, image *meta.Image, q *wire.MetadataRequestTopic, create bool) listedTopic {
	out := listedTopic{asked: q}
	var t *meta.Topic
	if q.Topic != nil {
		t = image.Served().TopicByName(*q.Topic)
		out.code = kafka.ErrUnknownTopicOrPartition
	} else {
		t = image.Served().TopicByID(q.TopicID)
		out.code = kafka.ErrUnknownTopicID
	}
	name := q.Topic
	if t != nil {
		name = &t.Name
	}
	if name != nil && !a.may(c, wire.KeyMetadata, "Topics", *name) {
		out.code = kafka.ErrTopicAuthorizationFailed
		return out
	}
	if t == nil {
		switch {
		case q.Topic == nil:
		case controller.ValidateNewTopicName(*q.Topic) != nil:
			out.code = kafka.ErrInvalidTopicException
		case create && !a.may(c, wire.KeyMetadata, "AllowAutoTopicCreation", *q.Topic):
			out.code = kafka.ErrTopicAuthorizationFailed
		}
		return out
	}
	return listedTopic{topic: t}
}

// leaderFor is the leader as a client of this listener can reach it.
func leaderFor(c *Conn, image *meta.Image, p meta.Partition) (kafka.BrokerID, kafka.ErrorCode) {
	if code := leaderCode(c, image.Broker(p.Leader)); code != kafka.ErrNone {
		return kafka.NoBroker, code
	}
	return p.Leader, kafka.ErrNone
}

// leaderCode is what a client is told of the partitions that b leads. b may be nil.
func leaderCode(c *Conn, b *meta.Broker) kafka.ErrorCode {
	if b == nil || b.Fenced {
		return kafka.ErrLeaderNotAvailable
	}
	if _, ok := b.Endpoint(c.Listener); !ok {
		return kafka.ErrListenerNotFound
	}
	return kafka.ErrNone
}

// controllerFor is the broker that clients shall send their commands to: the leader
// of the quorum where this listener's clients can reach it, else this broker, else any
// other: they forward.
func (a *API) controllerFor(c *Conn, image *meta.Image) kafka.BrokerID {
	asked := []kafka.BrokerID{a.o.Quorum.Leader(), a.o.Self}
	for _, b := range image.Hosts() { // both may be controllers and no brokers, which clients do not know
		asked = append(asked, b.ID)
	}
	for _, id := range asked {
		if b := image.Broker(id); b != nil && !b.Fenced && b.Role.HoldsPartitions() {
			if _, ok := b.Endpoint(c.Listener); ok {
				return id
			}
		}
	}
	return kafka.NoBroker
}

// offlineReplicas are the replicas whose brokers are not there.
func offlineReplicas(image *meta.Image, p meta.Partition) (out []int32) {
	for _, id := range p.Replicas {
		if b := image.Broker(id); b == nil || b.Fenced {
			out = append(out, int32(id))
		}
	}
	return out
}

func brokerIDs(in []kafka.BrokerID) []int32 {
	out := make([]int32, len(in))
	for i, id := range in {
		out[i] = int32(id)
	}
	return out
}
