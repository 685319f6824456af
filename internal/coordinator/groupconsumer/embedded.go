package groupconsumer

import (
	"holdfast/internal/protocol/bin"
)

// ProtocolType is the protocol type of consumer groups. It defines the formats in which classic members embed their
// subscriptions and assignments in requests.
const ProtocolType = "consumer"

// newestEmbedded is the highest known version of the embedded subscription and assignment formats. Later versions
// only add fields at the end.
const newestEmbedded = 3

// subscription is the decoded protocol metadata from the JoinGroup request of a classic consumer.
type subscription struct {
	version int16
	topics  []string
	owned   []partition // omits partitions that do not exist
	rack    string
}

func readSubscription(b []byte, metadata Metadata) (sub subscription, ok bool) {
	r := bin.NewReader(b)
	sub.version = r.Int16()
	for n := r.Count(false, 2); n > 0 && r.OK(); n-- {
		sub.topics = append(sub.topics, r.String(false))
	}
	sub.topics = sortedNames(sub.topics)
	r.NullableBytes(false) // skip the user data, which is meant for the client-side assignor
	if sub.version >= 1 {
		sub.owned = readNamed(&r, metadata)
	}
	if sub.version >= 2 {
		r.Int32() // skip the generation
	}
	if sub.version >= 3 {
		sub.rack = text(r.NullableString(false))
	}
	return sub, r.OK() && sub.version >= 0
}

// readNamed decodes partitions that are listed by topic name, and omits partitions that do not exist.
func readNamed(r *bin.Reader, metadata Metadata) (list []partition) {
	for n := r.Count(false, 6); n > 0 && r.OK(); n-- {
		id, partitions := metadata.Topic(r.String(false))
		for _, number := range readNumberList(r, false) {
			if number >= 0 && int(number) < partitions {
				list = appendNumbers(list, id, []int32{number})
			}
		}
	}
	return sorted(list)
}

// readAssignment decodes the assignment that the leader of a classic group gave a member. ok is false if the
// assignment is malformed or carries user data, as with Kafka Streams, because no server-side assignor could keep
// producing that data.
func readAssignment(b []byte, metadata Metadata) (list []partition, ok bool) {
	if len(b) == 0 {
		return nil, true
	}
	r := bin.NewReader(b)
	version := r.Int16()
	list = readNamed(&r, metadata)
	data := r.NullableBytes(false)
	return list, r.OK() && version >= 0 && len(data) == 0
}

// embeddedAssignment encodes the assignment of member m in the classic consumer format, using the version of the
// member's subscription.
func embeddedAssignment(m *member, metadata Metadata) []byte {
	var version int16
	if m.isClassic() {
		r := bin.NewReader(m.protocols[0].Metadata)
		version = min(max(r.Int16(), 0), newestEmbedded)
	}
	var body []byte
	topics := 0
	for id, numbers := range byTopic(partitionsOf(m.assigned)) {
		if name := metadata.Name(id); name != "" {
			body = appendNumberList(bin.AppendString(body, name, false), numbers, false)
			topics++
		}
	}
	dst := append(bin.AppendCount(bin.AppendInt16(nil, version), topics, false), body...)
	return bin.AppendNullableBytes(dst, nil, false)
}

// embeddedSubscription returns the protocol metadata that the classic member m sent. For a member of the consumer
// protocol, it encodes the subscribed topics in the same format.
func embeddedSubscription(m *member) []byte {
	if m.isClassic() {
		return m.protocols[0].Metadata
	}
	dst := bin.AppendCount(bin.AppendInt16(nil, 0), len(m.topics), false)
	for _, topic := range m.topics {
		dst = bin.AppendString(dst, topic, false)
	}
	return bin.AppendNullableBytes(dst, nil, false)
}
