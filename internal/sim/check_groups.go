package sim

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/coordinator/host"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// commitLabel is the metadata of a commit's offsets, by which answers and records show whose they are.
const (
	commitMark  = "commit #"
	commitLabel = commitMark + "%d;"
)

// offsetCommit is one request.
type offsetCommit struct {
	by      *member
	label   string
	request wire.OffsetCommitRequest
	batch   *txnBatch // nil: it is in no transaction
	at      turn
	rivals  map[int32]*member // who else had its partitions when it arrived
}

// turn is the place of a call among those that coordinators have taken, which is its place in their log.
type turn struct {
	epoch  kafka.LeaderEpoch
	number int
}

func (t turn) isBefore(other turn) bool {
	return cmp.Or(cmp.Compare(t.epoch, other.epoch), cmp.Compare(t.number, other.number)) < 0
}

func (c *offsetCommit) partitions() []wire.OffsetCommitRequestTopicPartition {
	return c.request.Topics[0].Partitions
}

// counts is false until its transaction is committed.
func (c *offsetCommit) counts() bool { return c.batch == nil || c.batch.work.result == committed }

// accepted is the answer that all is stored.
func (c *offsetCommit) accepted() host.Outcome {
	var t wire.OffsetCommitResponseTopic
	for _, p := range c.partitions() {
		t.Partitions = append(t.Partitions, wire.OffsetCommitResponseTopicPartition{Partition: p.Partition})
	}
	return host.Outcome{Value: &wire.OffsetCommitResponse{Topics: []wire.OffsetCommitResponseTopic{t}}}
}

// labelledIn finds the commit whose label is among some bytes, nil if there is none.
func (x *groups) labelledIn(b []byte) *offsetCommit {
	var number int
	_, rest, _ := bytes.Cut(b, []byte(commitMark))
	if _, err := fmt.Sscanf(string(rest), "%d;", &number); err != nil || number >= len(x.commits) {
		return nil
	}
	return x.commits[number]
}

// offsetBook checks what the consumers of one group are told.
type offsetBook struct {
	of         *readers
	partitions []bookmark
	calls      int
}

// bookmark is what is known of a group in one partition.
type bookmark struct {
	acked     []*offsetCommit
	processed kafka.Offset // every record below was, by some consumer
	told      kafka.Offset // by the last answer to OffsetFetch
}

func (b *offsetBook) nextTurn(h *groupHost) turn {
	b.calls++
	return turn{h.epoch(), b.calls}
}

// rival is another consumer that has a partition, and a session that cannot have ended; nil: none.
func (b *offsetBook) rival(m *member, partition int32) *member {
	for _, other := range b.of.members {
		if other != m && other.hasLease() && other.claims[partition] != nil {
			return other
		}
	}
	return nil
}

// owns: no partition has two owners.
func (b *offsetBook) owns(m *member) {
	for i, c := range m.claims {
		if other := b.rival(m, int32(i)); c != nil && other != nil && m.hasLease() {
			m.w.find("TWO OWNERS: in %q, %s has partition %d in epoch %d, and %s in epoch %d",
				b.of.name, m.name, i, m.epoch, other.name, other.epoch)
		}
	}
}

func (b *offsetBook) arrived(c *offsetCommit, h *groupHost) {
	c.at, c.rivals = b.nextTurn(h), map[int32]*member{}
	b.of.w.note("%s takes %s of %s in epoch %d, as %+v", h.n, c.label, c.by.name, c.request.Generation, c.at)
	for _, p := range c.partitions() {
		if other := b.rival(c.by, p.Partition); other != nil {
			c.rivals[p.Partition] = other
		}
	}
}

// answered: nobody commits for a partition that another one has. It reports whether all offsets are acknowledged.
func (b *offsetBook) answered(c *offsetCommit, o host.Outcome) bool {
	r, ok := o.Value.(*wire.OffsetCommitResponse)
	if !ok {
		return false
	}
	stored := 0
	for _, p := range r.Topics[0].Partitions {
		if p.ErrorCode != 0 {
			continue
		}
		if other := c.rivals[p.Partition]; other != nil {
			b.of.w.find("TWO OWNERS: in %q, %s of %s is taken for partition %d, which %s has",
				b.of.name, c.label, c.by.name, p.Partition, other.name)
		}
		stored++
		b.partitions[p.Partition].acked = append(b.partitions[p.Partition].acked, c)
	}
	if c.batch != nil && stored > 0 && stored < len(c.partitions()) {
		b.of.w.find("TORN: a part of %s is taken into %s", c.label, c.batch.work)
	}
	return stored == len(c.partitions())
}

// fetched: an answer has an offset that was committed, and none older than one that was acknowledged before its turn. "No offset"
// is older than all: it sends a consumer to the end of the partition.
func (b *offsetBook) fetched(p wire.OffsetFetchResponseGroupTopicPartition, at turn) {
	w, mark := b.of.w, &b.partitions[p.Partition]
	got := w.load.groups.labelledIn([]byte(*p.Metadata))
	isIt := func(sent wire.OffsetCommitRequestTopicPartition) bool {
		return sent.Partition == p.Partition && sent.Offset == p.Offset
	}
	if p.Offset >= 0 && (got == nil || got.by.of != b.of || !got.counts() || !slices.ContainsFunc(got.partitions(), isIt)) {
		w.find("SKIPPED: %q is told offset %d (%s) of partition %d, which it has not committed",
			b.of.name, p.Offset, *p.Metadata, p.Partition)
	}
	for _, c := range mark.acked {
		if c.counts() && c.at.isBefore(at) && (got == nil || got.at.isBefore(c.at)) {
			w.find("COMMIT LOST: %q is told offset %d (%s) of partition %d, after %s was acknowledged",
				b.of.name, p.Offset, *p.Metadata, p.Partition, c.label)
		}
	}
	mark.told = max(kafka.Offset(p.Offset), 0)
}

// processed: a group may read a record twice, and leaves none out.
func (b *offsetBook) processed(partition int, from, to kafka.Offset) {
	mark := &b.partitions[partition]
	if from > mark.processed {
		b.of.w.find("SKIPPED: %q goes on at %d of partition %d, and has read up to %d", b.of.name, from, partition, mark.processed)
	}
	mark.processed = max(mark.processed, to)
}
