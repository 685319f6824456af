package consumer

import (
	"holdfast/internal/protocol/bin"
)

// ProtocolType is the protocol type of consumers. Classic members embed their subscriptions and assignments in its formats.
const ProtocolType = "consumer"

// newestEmbedded is the last version of those formats that is known here. Later ones only add fields at the end.
const newestEmbedded = 3

// subscription is the metadata of a classic consumer.
type subscription struct {
	version int16
	topics  []string
	owned   []partition // of topics that exist
	rack    string
}

func readSubscription(b []byte, metadata Metadata) (sub subscription, ok bool) {
	r := bin.NewReader(b)
	sub.version = r.Int16()
	for n := r.Count(false, 2); n > 0 && r.OK(); n-- {
		sub.topics = append(sub.topics, r.String(false))
	}
	sub.topics = sortedNames(sub.topics)
	r.NullableBytes(false) // for the client's assignor
	if sub.version >= 1 {
		sub.owned = readNamed(&r, metadata)
	}
	if sub.version >= 2 {
		r.Int32() // the generation
	}
	if sub.version >= 3 {
		sub.rack = text(r.NullableString(false))
	}
	return sub, r.OK() && sub.version >= 0
}

// readNamed reads partitions by the names of their topics, and leaves out those that do not exist.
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

// readAssignment reads what a classic leader gave a member. One with data of the client's assignor, as Kafka Streams sends,
// is not ok: no assignor here could go on making it.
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

// embeddedAssignment is what m is assigned, in the version of its subscription.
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

// embeddedSubscription is the metadata that m has sent, or would have as a classic member.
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
