package groupconsumer

import (
	"bytes"
	"errors"
	"slices"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// These are the record types, identified by the number at the start of the key. The low numbers are Kafka's, so Kafka's
// tools can print those records.
const (
	keyGroup      = 3      // ConsumerGroupMetadata
	keyProfile    = 5      // ConsumerGroupMemberMetadata
	keyAssignment = 8      // ConsumerGroupCurrentMemberAssignment
	keyTopology   = 10_005 // makes the group a streams group
	version       = 0      // the value version of all record types
)

// These are the tagged fields of the records. Tags from 10,000 up are Holdfast extensions.
const (
	tagClassic    = 0      // in a member metadata record: the classic protocol's fields
	tagPrincipal  = 10_000 // in a member metadata record: the member's principal
	tagUserGroups = 10_001 // in a member metadata record: the groups in the member's token
	tagProcess    = 10_002 // in a member metadata record: the process and the endpoint of a streams member
	tagShutdown   = 10_000 // in a group record: a member has asked the streams application to stop
	tagRun        = 10_001 // in a group record: the run of a streams group
	tagEpochs     = 10_000 // in an assignment record: the epoch of each partition of a topic
	tagOwned      = 10_001 // in an assignment record: the member has reported owning the partitions that it must revoke
)

// These are Kafka's member states in an assignment record. Holdfast writes the state but ignores it on replay.
const (
	stateStable   = 0
	stateRevoking = 1
)

// groupName is a group id. Every record key of the group contains the group id, directly after the record type.
type groupName string

func namesMember(kind int16) bool { return kind == keyProfile || kind == keyAssignment }

func (n groupName) key(kind int16, id string) []byte {
	dst := bin.AppendString(bin.AppendInt16(nil, kind), string(n), false)
	if !namesMember(kind) {
		return dst
	}
	return bin.AppendString(dst, id, false)
}

func (n groupName) tombstones(id string) []effect.Record {
	return []effect.Record{{Key: n.key(keyAssignment, id)}, {Key: n.key(keyProfile, id)}}
}

// Tombstones returns the records that delete the group and all its members.
func (g *Group) Tombstones() (records []effect.Record) {
	for _, m := range g.ordered() {
		records = append(records, g.name.tombstones(m.id)...)
	}
	if g.streams != nil {
		records = append(records, effect.Record{Key: g.name.key(keyTopology, "")})
	}
	return append(records, effect.Record{Key: g.name.key(keyGroup, "")})
}

// appendTag appends a tagged field.
func appendTag(dst []byte, tag uint32, payload []byte) []byte {
	return append(bin.AppendUvarint(bin.AppendUvarint(dst, tag), uint32(len(payload))), payload...)
}

// readTags reads the tagged fields of a struct and calls `read` for each tag. `read` returns true if it has
// consumed the payload, and false to have an unknown tag skipped.
func readTags(r *bin.Reader, read func(tag int64) bool) {
	last := int64(-1)
	for n := r.TagCount(); n > 0 && r.OK(); n-- {
		tag, rest := r.OpenTag(last)
		if r.OK() && read(tag) {
			r.CloseTag(rest)
		} else {
			r.SkipTag(rest)
		}
		last = tag
	}
}

// runBytes is the size of the field tagRun, with its tag and length.
const runBytes = 20

func (g *Group) record() effect.Record {
	var tags []byte
	count := uint32(0)
	if g.streams != nil && g.streams.isShutDown {
		tags = appendTag(tags, tagShutdown, []byte{1})
		count++
	}
	if g.streams != nil && g.streams.storedRun != (run{}) {
		r := g.streams.storedRun
		payload := bin.AppendInt64(bin.AppendInt8(nil, int8(r.phase)), int64(r.topics.ids))
		tags = appendTag(tags, tagRun, bin.AppendInt64(payload, int64(r.topics.heldUntil)))
		count++
	}
	dst := bin.AppendUvarint(bin.AppendInt32(bin.AppendInt16(nil, version), g.epoch), count)
	return effect.Record{Key: g.name.key(keyGroup, ""), Value: append(dst, tags...)}
}

// storedGroup is the value of a group record.
type storedGroup struct {
	epoch      int32
	isShutDown bool
	run        run
}

func readGroup(r *bin.Reader) *storedGroup {
	g := &storedGroup{epoch: r.Int32()}
	readTags(r, func(tag int64) bool {
		switch tag {
		case tagShutdown:
			g.isShutDown = r.Int8() != 0
		case tagRun:
			g.run = run{phase: runPhase(r.Int8()), topics: fingerprint{ids: uint64(r.Int64()), heldUntil: kafka.Timestamp(r.Int64())}}
		default:
			return false
		}
		return true
	})
	return g
}

// topologyRecord returns a tombstone unless the group is a streams group.
func (g *Group) topologyRecord() effect.Record {
	record := effect.Record{Key: g.name.key(keyTopology, "")}
	if g.streams != nil {
		record.Value = bin.AppendBytes(bin.AppendInt16(nil, version), g.streams.topology.Append(nil), true)
	}
	return record
}

func nullable(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

func (n groupName) profileRecord(id string, p *profile) effect.Record {
	dst := bin.AppendInt16(make([]byte, 0, 128), version)
	dst = bin.AppendNullableString(dst, nullable(p.instance), true)
	dst = bin.AppendNullableString(dst, nullable(p.rack), true)
	dst = bin.AppendString(dst, p.ClientID, true)
	dst = bin.AppendString(dst, p.Host, true)
	dst = bin.AppendCount(dst, len(p.topics), true)
	for _, topic := range p.topics {
		dst = bin.AppendString(dst, topic, true)
	}
	dst = bin.AppendNullableString(dst, nullable(p.pattern), true)
	dst = bin.AppendInt32(dst, p.rebalanceTimeout)
	dst = bin.AppendNullableString(dst, nullable(p.assignor), true)
	tags := uint32(1)
	if p.UserGroups != "" {
		tags++
	}
	if p.isStreams() {
		tags++
	}
	if p.isClassic() {
		dst = appendTag(bin.AppendUvarint(dst, tags+1), tagClassic, classicPayload(p))
	} else {
		dst = bin.AppendUvarint(dst, tags)
	}
	dst = appendTag(dst, tagPrincipal, bin.AppendString(nil, string(p.Principal), true))
	if p.UserGroups != "" {
		dst = appendTag(dst, tagUserGroups, bin.AppendString(nil, p.UserGroups, true))
	}
	if p.isStreams() {
		names := bin.AppendString(bin.AppendString(nil, p.process, true), p.endpoint.Host, true)
		dst = appendTag(dst, tagProcess, bin.AppendInt16(names, int16(p.endpoint.Port)))
	}
	return effect.Record{Key: n.key(keyProfile, id), Value: dst}
}

func classicPayload(p *profile) []byte {
	dst := bin.AppendInt32([]byte{1}, p.sessionTimeout) // the leading 1 marks the nullable struct as present
	dst = bin.AppendCount(dst, len(p.protocols), true)
	for _, protocol := range p.protocols {
		dst = bin.AppendString(dst, protocol.Name, true)
		dst = bin.AppendBytes(dst, protocol.Metadata, true)
		dst = bin.AppendUvarint(dst, 0)
	}
	return bin.AppendUvarint(dst, 0)
}

func readProfile(r *bin.Reader) *profile {
	p := &profile{instance: text(r.NullableString(true)), rack: text(r.NullableString(true))}
	p.ClientID = r.String(true)
	p.Host = r.String(true)
	for n := r.Count(true, 1); n > 0 && r.OK(); n-- {
		p.topics = append(p.topics, r.String(true))
	}
	p.topics = sortedNames(p.topics)
	p.pattern = text(r.NullableString(true))
	p.rebalanceTimeout = r.Int32()
	p.assignor = text(r.NullableString(true))
	readTags(r, func(tag int64) bool {
		switch tag {
		case tagClassic:
			readClassic(r, p)
		case tagPrincipal:
			p.Principal = kafka.Principal(r.String(true))
		case tagUserGroups:
			p.UserGroups = r.String(true)
		case tagProcess:
			p.process, p.endpoint.Host, p.endpoint.Port = r.String(true), r.String(true), uint16(r.Int16())
		default:
			return false
		}
		return true
	})
	return p
}

func readClassic(r *bin.Reader, p *profile) {
	if r.Int8() <= 0 {
		return
	}
	p.sessionTimeout = r.Int32()
	for n := r.Count(true, 3); n > 0 && r.OK(); n-- {
		p.protocols = append(p.protocols, wire.JoinGroupRequestProtocol{Name: r.String(true), Metadata: bytes.Clone(r.Bytes(true))})
		r.SkipTags()
	}
	r.SkipTags()
}

func (n groupName) assignmentRecord(id string, h *currentAssignment) effect.Record {
	epoch, previous, state := h.epoch, h.previous, int8(stateStable)
	if h.leftForRestart {
		epoch, previous = epochStaticLeave, h.epoch
	}
	if len(h.revoking) > 0 {
		state = stateRevoking
	}
	dst := bin.AppendInt16(make([]byte, 0, 64+8*len(h.assigned)), version)
	dst = bin.AppendInt8(bin.AppendInt32(bin.AppendInt32(dst, epoch), previous), state)
	dst = appendGrants(appendGrants(dst, h.assigned), h.revoking)
	if h.ownedRevoking {
		dst = appendTag(bin.AppendUvarint(dst, 1), tagOwned, []byte{1})
	} else {
		dst = bin.AppendUvarint(dst, 0)
	}
	return effect.Record{Key: n.key(keyAssignment, id), Value: dst}
}

func appendNumberList(dst []byte, numbers []int32, compact bool) []byte {
	dst = bin.AppendCount(dst, len(numbers), compact)
	for _, n := range numbers {
		dst = bin.AppendInt32(dst, n)
	}
	return dst
}

func readNumberList(r *bin.Reader, compact bool) (numbers []int32) {
	for n := r.Count(compact, 4); n > 0 && r.OK(); n-- {
		numbers = append(numbers, r.Int32())
	}
	return numbers
}

func appendGrants(dst []byte, grants []grant) []byte {
	var body []byte
	topics := 0
	for id, numbers := range byTopic(partitionsOf(grants)) {
		epochs := make([]int32, len(numbers))
		for i := range epochs {
			epochs[i] = grants[i].epoch
		}
		grants = grants[len(numbers):]
		body = appendNumberList(bin.AppendUUID(body, id), numbers, true)
		body = appendTag(bin.AppendUvarint(body, 1), tagEpochs, appendNumberList(nil, epochs, true))
		topics++
	}
	return append(bin.AppendCount(dst, topics, true), body...)
}

func readCurrentAssignment(r *bin.Reader) *currentAssignment {
	h := &currentAssignment{epoch: r.Int32(), previous: r.Int32()}
	if h.epoch == epochStaticLeave {
		h.epoch, h.previous, h.leftForRestart = h.previous, 0, true
	}
	r.Int8()
	h.assigned = readGrants(r, h.epoch)
	h.revoking = readGrants(r, h.epoch)
	readTags(r, func(tag int64) bool {
		if tag != tagOwned {
			return false
		}
		h.ownedRevoking = r.Int8() != 0
		return true
	})
	return h
}

var errEpochs = errors.New("the partitions of a topic and their epochs differ in number")

// readGrants decodes a list of partitions, each with the epoch in which the member got the partition. Partitions
// without a stored epoch get `epoch`, the member epoch.
func readGrants(r *bin.Reader, epoch int32) (grants []grant) {
	for n := r.Count(true, 18); n > 0 && r.OK(); n-- {
		id := kafka.TopicID(r.UUID())
		topic := grantsOf(appendNumbers(nil, id, readNumberList(r, true)), epoch)
		readTags(r, func(tag int64) bool {
			if tag != tagEpochs {
				return false
			}
			epochs := readNumberList(r, true)
			if len(epochs) != len(topic) {
				r.Fail(errEpochs)
				return true
			}
			for i := range topic {
				topic[i].epoch = epochs[i]
			}
			return true
		})
		grants = append(grants, topic...)
	}
	return slices.CompactFunc(sortedGrants(grants), func(a, b grant) bool { return a.partition == b.partition })
}
