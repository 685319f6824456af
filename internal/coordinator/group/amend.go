package group

import (
	"cmp"
	"maps"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// amended are the offsets that the machine has changed by itself, and that the log does not have so yet. They count at once, also
// on a full disk. A machine that is lost before they are written comes to the same changes again.
type amended struct {
	due map[offsetKey]struct{}
	// postponed wait for a marker, because a record would end the pending offsets of their key.
	postponed map[offsetKey]struct{}
}

func newAmended() amended {
	return amended{due: map[offsetKey]struct{}{}, postponed: map[offsetKey]struct{}{}}
}

func (a *amended) postpone(k offsetKey) {
	delete(a.due, k)
	a.postponed[k] = struct{}{}
}

// retry takes a marker of a key.
func (a *amended) retry(k offsetKey) {
	if _, waits := a.postponed[k]; waits {
		delete(a.postponed, k)
		a.due[k] = struct{}{}
	}
}

// forget takes a newer record of a key.
func (a *amended) forget(k offsetKey) {
	delete(a.due, k)
	delete(a.postponed, k)
}

// amend replaces an offset. saveAmended writes it.
func (o *operation) amend(g *group, tp kafka.TopicPartition, c committed) {
	g.keep(tp, c)
	o.amended.due[offsetKey{g.name, tp}] = struct{}{}
}

// saveAmended writes as far as the batch and the log have room. Tick does the rest.
func (o *operation) saveAmended() {
	if len(o.amended.due) == 0 || o.noRoom() {
		return
	}
	for _, k := range slices.SortedFunc(maps.Keys(o.amended.due), offsetKey.compare) {
		if o.half() {
			return
		}
		delete(o.amended.due, k)
		g := o.groups[k.group]
		if g == nil || g.offsets[k.Topic] == nil {
			continue
		}
		switch c, there := g.offsets[k.Topic].partitions[k.Partition]; {
		case len(g.offsets[k.Topic].pending[k.Partition]) > 0:
			o.amended.postpone(k)
		case there:
			o.record(encodeOffsetKey(k.group, k.TopicPartition), encodeOffset(c))
		}
	}
}

func (k offsetKey) compare(other offsetKey) int {
	return cmp.Or(cmp.Compare(k.group, other.group), cmp.Compare(k.Topic, other.Topic), cmp.Compare(k.Partition, other.Partition))
}
