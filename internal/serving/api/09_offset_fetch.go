package api

// OffsetFetch, key 9, versions 0 to 10.
//
//	2 null topics ask for all; an error for the group; 5 leader epochs (KIP-320)
//	6 flexible; 7 stable offsets only (KIP-447); 8 several groups (KIP-709)
//	9 member epoch of the new protocol (KIP-848); 10 topic ids
//
// Deviations from Apache Kafka:
//   - Version 0, which Kafka 4 has removed, is answered for older clients.
//   - An offset that is being committed delays the answer, also without
//     RequireStable.
//   - Where the group may have offsets of a topic that has just been undeleted, the controller is asked first. Without
//     its answer the group gets COORDINATOR_LOAD_IN_PROGRESS.
//   - A broker that the metadata names as the coordinator answers COORDINATOR_LOAD_IN_PROGRESS, also before its log is open.
//   - An offset in a deleted topic that can come back is told while no topic has the name: see guardKept.
//   - An offset among the records of an attached restore point has leader epoch -1, as those records have.

import (
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// currentWait is how long an OffsetFetch waits for current metadata, in the reader of its connection.
const currentWait = time.Second

func (a *API) offsetFetch(r *Request) (*Reply, Pending) {
	q := wire.NewOffsetFetchRequest()
	if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
		return a.malformed(r, err), nil
	}
	if r.Header.Version < 8 {
		q.Groups = []wire.OffsetFetchRequestGroup{singleGroup(&q)}
	}
	v := r.Header.Version
	g := a.newGrouped(r, len(q.Groups), groupWait)
	names := make([]string, len(q.Groups))
	for i := range q.Groups {
		names[i] = q.Groups[i].Group
	}
	unknown := make([][]wire.OffsetFetchResponseGroupTopic, len(q.Groups))
	starts := make([]offsetFloors, len(q.Groups))
	begins := make([]restartOffsets, len(q.Groups))
	startsDue := sync.OnceValue(func() time.Time { return a.o.Clock.Now().Add(startsWait) })
	makeCurrent := sync.OnceValue(func() bool {
		ctx, end := inReader()
		defer end()
		ctx, cancel := context.WithTimeout(ctx, currentWait)
		defer cancel()
		return a.o.Coord.AwaitCurrent(ctx) == nil
	})
	tickets := a.once(r, g.waiter, names, func(i int) *groupsvc.Ticket {
		var asked wire.OffsetFetchRequestGroup
		asked, unknown[i] = a.namedTopics(r, q.Groups[i])
		current := (a.o.Coord.IsInDoubt(asked) || a.isAhead(asked)) && makeCurrent()
		if current {
			asked, unknown[i] = a.namedTopics(r, q.Groups[i])
		}
		starts[i] = a.fetchOffsetFloors(asked, startsDue)
		a.checkBeforeFetch(asked, startsDue)
		begins[i] = a.fetchRestartOffsets(asked, startsDue)
		return a.o.Coord.Fetch(g.waiter, connectionOf(r), asked, q.RequireStable, current)
	})
	return g.await(func(parts []groupsvc.Outcome) wire.Message {
		groups := make([]wire.OffsetFetchResponseGroup, len(parts))
		for i, p := range parts {
			// After NOT_COORDINATOR, a consumer of librdkafka that uses assign() never asks again.
			if p.Code == kafka.ErrNotCoordinator && a.isNamedCoordinator(names[i]) {
				p.Code = kafka.ErrCoordinatorLoadInProgress
			}
			groups[i] = a.fetchedGroup(r, &q.Groups[i], p)
			begins[i].apply(groups[i].Topics)
			if !starts[i].apply(groups[i].Topics) {
				groups[i] = wire.OffsetFetchResponseGroup{Group: names[i], ErrorCode: int16(kafka.ErrCoordinatorLoadInProgress)}
			}
			if groups[i].ErrorCode == 0 {
				groups[i].Topics = append(groups[i].Topics, unknown[i]...)
			}
		}
		if v < 8 {
			return flatFetch(&q.Groups[0], &groups[0], v)
		}
		return &wire.OffsetFetchResponse{Groups: groups}
	}, tickets...)
}

// isNamedCoordinator reports whether FindCoordinator names this broker for a group, by metadata that is not known to be outdated.
func (a *API) isNamedCoordinator(group string) bool {
	t := a.o.Quorum.Image().TopicByName(kafka.OffsetsTopic)
	return t != nil && t.Partitions[groupsvc.PartitionOf(group, len(t.Partitions))].Leader == a.o.Self && !a.o.Broker.IsIsolated()
}

// singleGroup is the request of versions below 8 in the form of later ones.
func singleGroup(q *wire.OffsetFetchRequest) wire.OffsetFetchRequestGroup {
	g := wire.OffsetFetchRequestGroup{Group: q.Group, MemberEpoch: -1}
	if q.Topics != nil {
		g.Topics = make([]wire.OffsetFetchRequestGroupTopic, len(q.Topics))
	}
	for i, t := range q.Topics {
		g.Topics[i] = wire.OffsetFetchRequestGroupTopic{Topic: t.Topic, Partitions: t.Partitions}
	}
	return g
}

// namedTopics gives every topic of the request its name and id, and answers for
// those that do not exist or may not be seen.
func (a *API) namedTopics(r *Request, q wire.OffsetFetchRequestGroup) (asked wire.OffsetFetchRequestGroup, refused []wire.OffsetFetchResponseGroupTopic) {
	asked = q
	if q.Topics == nil {
		return asked, nil
	}
	image := a.o.Quorum.Image()
	asked.Topics = make([]wire.OffsetFetchRequestGroupTopic, 0, len(q.Topics))
	for _, t := range q.Topics {
		known, code := a.topicOf(r, image, t.Topic, t.TopicID, r.Header.Version >= 10)
		switch {
		case known != nil:
			t.Topic, t.TopicID = known.Name, known.ID
		case code == kafka.ErrUnknownTopicOrPartition: // by name: there may be offsets left
		default:
			refused = append(refused, noOffsets(t, code))
			continue
		}
		asked.Topics = append(asked.Topics, t)
	}
	return asked, refused
}

func noOffsets(t wire.OffsetFetchRequestGroupTopic, code kafka.ErrorCode) wire.OffsetFetchResponseGroupTopic {
	out := wire.OffsetFetchResponseGroupTopic{Topic: t.Topic, TopicID: t.TopicID}
	none := ""
	for _, index := range t.Partitions {
		out.Partitions = append(out.Partitions, wire.OffsetFetchResponseGroupTopicPartition{
			Partition: index, Offset: -1, LeaderEpoch: -1, Metadata: &none, ErrorCode: int16(code)})
	}
	return out
}

// fetchedGroup is the answer for one group. Of an answer about every topic it
// leaves out what the client may not see or cannot name.
func (a *API) fetchedGroup(r *Request, q *wire.OffsetFetchRequestGroup, o groupsvc.Outcome) wire.OffsetFetchResponseGroup {
	if o.Code != kafka.ErrNone {
		return wire.OffsetFetchResponseGroup{Group: q.Group, ErrorCode: int16(o.Code)}
	}
	out := o.Value.(wire.OffsetFetchResponseGroup)
	out.Unstarted = slices.DeleteFunc(out.Unstarted, func(t wire.OffsetFetchResponseGroupUnstarted) bool {
		return !a.sees(r.Conn, wire.KeyOffsetFetch, "Topics", t.Topic)
	})
	clearForeignEpochs(a.o.Quorum.Image(), out.Topics)
	if q.Topics != nil {
		guardKept(a.o.Quorum.Image(), out.Topics, r.Header.Version)
	}
	if r.Header.Version < 7 && slices.ContainsFunc(out.Topics, isUnstable) { // it may take an unknown code for "no offset"
		return wire.OffsetFetchResponseGroup{Group: q.Group, ErrorCode: int16(kafka.ErrCoordinatorLoadInProgress)}
	}
	if q.Topics != nil {
		return out
	}
	image := a.o.Quorum.Image()
	var seen []wire.OffsetFetchResponseGroupTopic
	for _, t := range out.Topics {
		if !a.sees(r.Conn, wire.KeyOffsetFetch, "Topics", t.Topic) {
			continue
		}
		known := image.Served().TopicByName(t.Topic)
		if known != nil && t.TopicID != [16]byte{} && t.TopicID != known.ID {
			continue // of a topic of that name that is gone
		}
		if t.TopicID == [16]byte{} && r.Header.Version >= 10 {
			if known == nil {
				continue
			}
			t.TopicID = known.ID
		}
		seen = append(seen, t)
	}
	out.Topics = seen
	return out
}

// clearForeignEpochs removes the leader epoch from offsets at which a fetch returns records without one. franz-go orders
// positions by epoch first, and would commit none of those records after it has fetched an offset with an epoch.
func clearForeignEpochs(image *meta.Image, topics []wire.OffsetFetchResponseGroupTopic) {
	for _, t := range topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			id := kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p.Partition)}
			if p.LeaderEpoch >= 0 && p.Offset >= 0 && kafka.Offset(p.Offset) < image.OwnEpochsFrom(id) {
				p.LeaderEpoch = int32(kafka.NoLeaderEpoch)
			}
		}
	}
}

// guardKept keeps the offsets of deleted topics from counting in a new topic of that name. They get a leader epoch below those of
// a new one, so a client that validates its position (KIP-320) begins at the start there. Clients below version 9 may not, and are
// told to ask again, unless an existing topic would wait with them.
func guardKept(image *meta.Image, topics []wire.OffsetFetchResponseGroupTopic, version int16) {
	exists := func(t wire.OffsetFetchResponseGroupTopic) bool { return t.TopicID != [16]byte{} }
	waits := version < 9 && !slices.ContainsFunc(topics, exists)
	for _, t := range topics {
		if exists(t) || len(slices.Collect(image.DeletedAs(t.Topic))) == 0 {
			continue
		}
		for i := range t.Partitions {
			switch p := &t.Partitions[i]; {
			case p.Offset < 0:
			case waits:
				p.Offset, p.ErrorCode = int64(kafka.NoOffset), int16(kafka.ErrUnstableOffsetCommit)
			case p.LeaderEpoch < 0:
				p.LeaderEpoch = int32(image.FirstLeaderEpoch() - 1)
			}
		}
	}
}

func isUnstable(t wire.OffsetFetchResponseGroupTopic) bool {
	return slices.ContainsFunc(t.Partitions, func(p wire.OffsetFetchResponseGroupTopicPartition) bool {
		return p.ErrorCode == int16(kafka.ErrUnstableOffsetCommit)
	})
}

// flatFetch is the answer in the form of versions below 8. Version 1 has no place
// for an error of the group.
func flatFetch(q *wire.OffsetFetchRequestGroup, g *wire.OffsetFetchResponseGroup, version int16) *wire.OffsetFetchResponse {
	out := wire.NewOffsetFetchResponse()
	out.ErrorCode = g.ErrorCode
	topics := g.Topics
	if g.ErrorCode != 0 && version < 2 {
		topics = nil
		for _, t := range q.Topics {
			topics = append(topics, noOffsets(t, kafka.ErrorCode(g.ErrorCode)))
		}
	}
	for _, t := range topics {
		flat := wire.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			flat.Partitions = append(flat.Partitions, wire.OffsetFetchResponseTopicPartition(p))
		}
		out.Topics = append(out.Topics, flat)
	}
	return &out
}
