package group

import (
	"cmp"
	"maps"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// amended tracks the committed offsets that the coordinator has changed by itself and has not written to the log
// yet. The changes take effect immediately, even on a full disk. If the state machine is lost before the write, the
// next machine makes the same changes again.
type amended struct {
	due map[offsetKey]struct{}
	// postponed holds the keys whose write waits for a transaction marker, because a new record would supersede the
	// key's pending transactional offsets.
	postponed map[offsetKey]struct{}
}

func newAmended() amended {
	return amended{due: map[offsetKey]struct{}{}, postponed: map[offsetKey]struct{}{}}
}

func (a *amended) postpone(k offsetKey) {
	delete(a.due, k)
	a.postponed[k] = struct{}{}
}

// retry is called when a transaction marker arrives for the key k. If the key's write was postponed, the write
// becomes due again.
func (a *amended) retry(k offsetKey) {
	if _, waits := a.postponed[k]; waits {
		delete(a.postponed, k)
		a.due[k] = struct{}{}
	}
}

// forget cancels the outstanding write for the key k, because a newer record of that key has been written.
func (a *amended) forget(k offsetKey) {
	delete(a.due, k)
	delete(a.postponed, k)
}

// amend replaces a committed offset in memory. saveAmended later writes the change to the log.
func (o *operation) amend(g *group, tp kafka.TopicPartition, c committed) {
	g.keep(tp, c)
	o.amended.due[offsetKey{g.name, tp}] = struct{}{}
}

// saveAmended writes the offsets that amend has changed, as far as the batch and the log have room. Tick writes the
// remaining ones.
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
