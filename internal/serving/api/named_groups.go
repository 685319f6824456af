package api

// What clients' requests have to do with the groups that a topic names in retention.groups.
//
// Deviations from Apache Kafka:
//   - A named group is never told "no offset", or one below the log start, by an OffsetFetch that names the partition. It gets the
//     log start: with auto.offset.reset=latest it would skip records, and its next commit would release them.

import (
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// namingRefusal refuses a client that adds a group to retention.groups which it may not read: health would tell it how far that is.
func (a *API) namingRefusal(r *Request, topic, key string, value *string) (kafka.ErrorCode, string) {
	if key != config.GroupsKey || value == nil {
		return kafka.ErrNone, ""
	}
	var before config.GroupList
	if t := a.o.Quorum.Image().Served().TopicByName(topic); t != nil {
		before = namedBy(t)
	}
	added := config.ParseGroups(*value).Without(before)
	for _, group := range added[:min(len(added), config.GroupsMax+1)] { // the controller refuses more
		if code := a.refusal(r.Conn, r.Header.Key, "NamedGroups", group); code != kafka.ErrNone {
			return code, needs(r.Conn, r.Header.Key, "NamedGroups", group) + " to name it in " + config.GroupsKey
		}
	}
	return kafka.ErrNone, ""
}

func namedBy(t *meta.Topic) config.GroupList { return config.ParseGroups(t.Configs[config.GroupsKey]) }

// floors are the log starts of the partitions that one group has asked for, and whose topics name it. kafka.NoOffset: the leader
// has not answered.
type floors map[kafka.TopicIDPartition]kafka.Offset

// startsWait is how long an OffsetFetch waits for them.
const startsWait = time.Second

// floorsOf asks the leaders, in the reader of the connection. All groups of a request share the time until the deadline.
func (a *API) floorsOf(q wire.OffsetFetchRequestGroup, deadline func() time.Time) floors {
	image := a.o.Quorum.Image()
	var ids []kafka.TopicIDPartition
	all := floors{}
	for _, asked := range q.Topics {
		t := image.TopicByID(asked.TopicID)
		if t == nil || !namedBy(t).Has(q.Group) {
			continue
		}
		for _, index := range asked.Partitions {
			id := kafka.TopicIDPartition{TopicID: t.ID, Partition: kafka.PartitionIndex(index)}
			if _, again := all[id]; !again && index >= 0 && int(index) < len(t.Partitions) {
				all[id], ids = kafka.NoOffset, append(ids, id)
			}
		}
	}
	if len(ids) == 0 {
		return nil
	}
	ctx, end := inReader()
	defer end()
	ctx, cancel := clock.Within(ctx, a.o.Clock, deadline().Sub(a.o.Clock.Now()))
	defer cancel()
	for id, start := range a.o.Readers.Starts(ctx, image, ids) {
		all[id] = start
	}
	return all
}

// isAhead reports whether a consumer knows of a topic or a partition that the metadata here lacks. It may name the group.
func (a *API) isAhead(q wire.OffsetFetchRequestGroup) bool {
	image := a.o.Quorum.Image()
	if image.FeatureLevel() < meta.LevelUnread {
		return false
	}
	for _, asked := range q.Topics {
		t := image.TopicByID(asked.TopicID)
		for _, index := range asked.Partitions {
			if t == nil || int(index) >= len(t.Partitions) {
				return true
			}
		}
	}
	return false
}

// lift raises the offsets of an answer to their floors. It is false where a partition has neither.
func (f floors) lift(topics []wire.OffsetFetchResponseGroupTopic) bool {
	for _, t := range topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			switch start, named := f[kafka.TopicIDPartition{TopicID: t.TopicID, Partition: kafka.PartitionIndex(p.Partition)}]; {
			case !named || p.ErrorCode != 0:
			case start == kafka.NoOffset && p.Offset < 0:
				return false
			case p.Offset < int64(start):
				p.Offset, p.LeaderEpoch = int64(start), int32(kafka.NoLeaderEpoch)
			}
		}
	}
	return true
}
