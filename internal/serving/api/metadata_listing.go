package api

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// topicListing is the topic list of a Metadata response. It holds everything on which the encoded bytes depend, so
// that clients with equal listings can share one encoding. The list is encoded by hand from the metadata image,
// because building a wire message would take five times the memory.
type topicListing struct {
	version int16
	image   *meta.Image
	// leaders maps each unfenced broker to the error code that is returned for the partitions it leads.
	leaders    map[kafka.BrokerID]kafka.ErrorCode
	topics     []listedTopic
	partitions int
}

// listedTopic is one entry of a Metadata response: a topic, or the error for a requested topic.
type listedTopic struct {
	topic      *meta.Topic                // Immutable. If nil, `asked` and `code` describe the error.
	asked      *wire.MetadataRequestTopic // The requested topic. It is nil if `topic` is set.
	code       kafka.ErrorCode
	operations int32
}

// name returns the topic name. It returns nil for a requested topic id that does not exist or that the client may
// not describe.
func (t *listedTopic) name() *string {
	if t.topic != nil {
		return &t.topic.Name
	}
	return t.asked.Topic
}

func (t listedTopic) isUnknownName() bool {
	return t.code == kafka.ErrUnknownTopicOrPartition && t.asked.Topic != nil
}

func newTopicListing(c *Conn, image *meta.Image, version int16) *topicListing {
	l := &topicListing{version: version, image: image, leaders: map[kafka.BrokerID]kafka.ErrorCode{}}
	for _, b := range image.Brokers() {
		if !b.Fenced {
			l.leaders[b.ID] = codeFor(wire.KeyMetadata, version, leaderCode(c, b))
		}
	}
	return l
}

func (l *topicListing) add(t listedTopic) {
	l.topics = append(l.topics, t)
	if t.topic != nil {
		l.partitions += len(t.topic.Partitions)
	}
}

func (l *topicListing) equals(other *topicListing) bool {
	return l.version == other.version && maps.Equal(l.leaders, other.leaders) && slices.Equal(l.topics, other.topics)
}

func (l *topicListing) isFlexible() bool { return l.version >= 9 }

// maxEncodedSize returns an upper bound for the number of bytes that append adds.
func (l *topicListing) maxEncodedSize() int {
	const count, ofTopic, ofPartition, id = 5, 36, 26, 4
	n := count
	for i := range l.topics {
		t := &l.topics[i]
		n += ofTopic
		if name := t.name(); name != nil {
			n += len(*name)
		}
		if t.topic == nil {
			continue
		}
		for _, p := range t.topic.Partitions {
			n += ofPartition + id*(len(p.Replicas)+len(p.ISR)+l.countOffline(p))
		}
	}
	return n
}

func (l *topicListing) isOffline(id kafka.BrokerID) bool {
	_, there := l.leaders[id]
	return !there
}

func (l *topicListing) countOffline(p meta.Partition) (n int) {
	for _, id := range p.Replicas {
		if l.isOffline(id) {
			n++
		}
	}
	return n
}

// append encodes the Topics field of the Metadata response and appends it to dst.
func (l *topicListing) append(dst []byte) []byte {
	dst = bin.AppendCount(dst, len(l.topics), l.isFlexible())
	for i := range l.topics {
		dst = l.appendTopic(dst, &l.topics[i])
	}
	return dst
}

func (l *topicListing) appendTopic(dst []byte, t *listedTopic) []byte {
	flex, of := l.isFlexible(), t.topic
	if of == nil {
		of = &meta.Topic{ID: t.asked.TopicID}
	}
	dst = bin.AppendInt16(dst, int16(t.code))
	if l.version >= 12 {
		dst = bin.AppendNullableString(dst, t.name(), flex)
	} else {
		dst = bin.AppendStringOrEmpty(dst, t.name(), flex)
	}
	if l.version >= 10 {
		dst = bin.AppendUUID(dst, of.ID)
	}
	if l.version >= 1 {
		dst = bin.AppendBool(dst, kafka.IsInternalTopic(of.Name))
	}
	dst = bin.AppendCount(dst, len(of.Partitions), flex)
	for _, p := range of.Partitions {
		dst = l.appendPartition(dst, p)
	}
	if l.version >= 8 {
		dst = bin.AppendInt32(dst, t.operations)
	}
	return l.appendTags(dst)
}

func (l *topicListing) appendPartition(dst []byte, p meta.Partition) []byte {
	leader := p.Leader
	code, there := l.leaders[leader]
	if !there {
		code = kafka.ErrLeaderNotAvailable
	}
	if code != kafka.ErrNone {
		leader = kafka.NoBroker
	}
	dst = bin.AppendInt16(dst, int16(code))
	dst = bin.AppendInt32(dst, int32(p.Index))
	dst = bin.AppendInt32(dst, int32(leader))
	if l.version >= 7 {
		dst = bin.AppendInt32(dst, int32(p.LeaderEpoch))
	}
	dst = l.appendIDs(dst, p.Replicas)
	dst = l.appendIDs(dst, p.ISR)
	if l.version >= 5 {
		offline := make([]kafka.BrokerID, 0, 8)
		for _, id := range p.Replicas {
			if l.isOffline(id) {
				offline = append(offline, id)
			}
		}
		dst = l.appendIDs(dst, offline)
	}
	return l.appendTags(dst)
}

func (l *topicListing) appendIDs(dst []byte, ids []kafka.BrokerID) []byte {
	dst = bin.AppendCount(dst, len(ids), l.isFlexible())
	for _, id := range ids {
		dst = bin.AppendInt32(dst, int32(id))
	}
	return dst
}

func (l *topicListing) appendTags(dst []byte) []byte {
	if l.isFlexible() {
		return append(dst, 0)
	}
	return dst
}

// afterTopics returns the number of bytes that follow the Topics field in the encoded response.
func (l *topicListing) afterTopics() (n int) {
	if l.version >= 8 && l.version <= 10 {
		n += 4 // ClusterAuthorizedOperations.
	}
	if l.version >= 13 {
		n += 2 // The top-level ErrorCode.
	}
	return n + len(l.appendTags(nil))
}

// metadataAnswer is a Metadata response whose topics come from a topicListing. If `topics` is nil, the Topics field
// is left out of the encoding, so that a shared encoding can be inserted.
type metadataAnswer struct {
	*wire.MetadataResponse // All fields except Topics.
	topics                 *topicListing
}

// Append implements wire.Message.
func (m metadataAnswer) Append(dst []byte, version int16) []byte {
	dst = m.MetadataResponse.Append(dst, version)
	l := &topicListing{version: version}
	end := len(dst) - l.afterTopics()
	rest := slices.Clone(dst[end:])
	dst = dst[:end-len(l.append(nil))]
	if m.topics != nil {
		dst = m.topics.append(dst)
	}
	return append(dst, rest...)
}
