package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// What a group has missed lies beside the groups, not in them: it outlives one whose offsets have expired.

const (
	// gapsKept is how many gaps are kept of one group and topic.
	gapsKept = 16
	// missedLife is how long they are kept after the newest.
	missedLife = 30 * 24 * time.Hour
	// missedRoom is the memory of one machine for gaps. It is no part of Weight, so no commit is ever refused because of them.
	missedRoom = 4 << 20
	// What a history with all its gaps takes, and one entry of its told.
	historyWeight, toldWeight = 1536, 32
)

// gap is offsets [from, to) of a partition that a group had not committed when they, or its offset, went.
type gap struct {
	partition kafka.PartitionIndex
	from, to  kafka.Offset
	at        kafka.Timestamp
	cause     wire.MissedCause
	// skippedTo is the first commit after the gap; kafka.NoOffset: none has come. A Fetch names no group, so nobody knows whether the
	// offsets from back to there were read.
	skippedTo kafka.Offset
}

// back is where records may be left that the group has not read.
func (x *gap) back() kafka.Offset {
	if x.cause.LeavesRecords() {
		return x.from
	}
	return x.to
}

func (x *gap) isOpen() bool { return x.skippedTo == kafka.NoOffset }

// resume takes a commit, and reports whether that changes the gap.
func (x *gap) resume(offset kafka.Offset) bool {
	before := x.skippedTo
	switch {
	case !x.isOpen(): // a group that goes back reads those records after all
		x.skippedTo = min(x.skippedTo, max(offset, x.back()))
	case offset >= x.to, x.cause.LeavesRecords(): // below that it works off what it had fetched, and may still jump
		x.skippedTo = max(offset, x.back())
	}
	return x.skippedTo != before
}

// gapHistory is what one group has missed of one topic.
type gapHistory struct {
	total int64 // offsets, also of gaps that are no longer kept
	gaps  []gap // the oldest first, and never none
	// told is up to where removals have been counted in each partition, since a leader repeats itself. It is not stored.
	told map[kafka.PartitionIndex]kafka.Offset
}

// counted is up to where removals have been counted in a partition. h may be nil.
func (h *gapHistory) counted(p kafka.PartitionIndex) (end kafka.Offset) {
	if h == nil {
		return 0
	}
	if told, known := h.told[p]; known {
		return told
	}
	for _, x := range h.gaps {
		if x.partition == p && x.cause.RaisesStart() {
			end = max(end, x.to)
		}
	}
	return end
}

// hasLoss reports whether offsets that were given up have been counted. h may be nil.
func (h *gapHistory) hasLoss(x gap) bool {
	return h != nil && x.cause == wire.MissedByLoss && slices.ContainsFunc(h.gaps, func(old gap) bool {
		return old.cause == x.cause && old.partition == x.partition && old.from <= x.from && old.to == x.to
	})
}

func (h *gapHistory) setCounted(p kafka.PartitionIndex, end kafka.Offset) {
	if h.told == nil {
		h.told = map[kafka.PartitionIndex]kafka.Offset{}
	}
	h.told[p] = end
}

// add makes x the newest gap, and returns by how many offsets the total has grown. It is merged with the open gap of its partition
// if that has the same cause: the group has committed nothing in between.
func (h *gapHistory) add(x gap, committed kafka.Offset) int64 {
	more := int64(x.to - x.from)
	if i := slices.IndexFunc(h.gaps, func(old gap) bool { return old.partition == x.partition && old.isOpen() }); i >= 0 && x.isOpen() {
		old := &h.gaps[i]
		old.skippedTo = old.back() // the next commit belongs to the newer gap
		if old.cause == x.cause && !x.cause.LeavesRecords() && committed <= old.to {
			more, x.from = int64(x.to-old.to), old.from
			h.gaps = slices.Delete(h.gaps, i, i+1)
		}
	}
	if len(h.gaps) == gapsKept {
		h.gaps = slices.Delete(h.gaps, 0, 1)
	}
	h.gaps, h.total = append(h.gaps, x), h.total+more
	return more
}

// missedKey is the key of a history.
type missedKey struct {
	group string
	topic kafka.TopicID
}

func (k missedKey) compare(other missedKey) int {
	return cmp.Or(cmp.Compare(k.group, other.group), slices.Compare(k.topic[:], other.topic[:]))
}

func (k missedKey) weight(h *gapHistory) int64 {
	return int64(historyWeight + len(k.group) + toldWeight*len(h.told))
}

// missed has the histories of a machine.
type missed struct {
	of      map[string]map[kafka.TopicID]*gapHistory
	unsaved map[missedKey]struct{} // the log says something else of them
	weight  int64
	found   int64 // offsets since TakeMissedCount, also those that had no room
}

func newMissed() missed {
	return missed{of: map[string]map[kafka.TopicID]*gapHistory{}, unsaved: map[missedKey]struct{}{}}
}

func (s *missed) get(k missedKey) *gapHistory { return s.of[k.group][k.topic] }

// set replaces a history; nil: there is none.
func (s *missed) set(k missedKey, h *gapHistory) {
	if old := s.get(k); old != nil {
		s.weight -= k.weight(old)
		delete(s.of[k.group], k.topic)
	}
	if len(s.of[k.group]) == 0 {
		delete(s.of, k.group)
	}
	if h == nil {
		return
	}
	if s.of[k.group] == nil {
		s.of[k.group] = map[kafka.TopicID]*gapHistory{}
	}
	s.of[k.group][k.topic] = h
	s.weight += k.weight(h)
}

func (s *missed) drop(k missedKey) {
	s.set(k, nil)
	s.unsaved[k] = struct{}{}
}

// add takes a gap of a group that stands at committed. Without a history it needs room for one.
func (s *missed) add(k missedKey, x gap, committed kafka.Offset, room int64) {
	h := s.get(k)
	if h == nil {
		h = &gapHistory{}
		if s.weight+k.weight(h) > min(room, missedRoom) {
			s.found += int64(x.to - x.from)
			return
		}
		s.set(k, h)
	}
	s.weight -= k.weight(h)
	s.found += h.add(x, committed)
	if x.cause.RaisesStart() {
		h.setCounted(x.partition, x.to)
	}
	s.weight += k.weight(h)
	s.unsaved[k] = struct{}{}
}

// countAgain takes the news that other records have the offsets from cut on, so that their removal is no repetition.
func (s *missed) countAgain(k missedKey, p kafka.PartitionIndex, cut kafka.Offset) {
	if h := s.get(k); h.counted(p) > cut {
		s.weight -= k.weight(h)
		h.setCounted(p, cut)
		s.weight += k.weight(h)
	}
}

// endSkippedAt takes the same news, so that no gap leads back to records that are gone.
func (s *missed) endSkippedAt(k missedKey, p kafka.PartitionIndex, cut kafka.Offset) {
	h := s.get(k)
	if h == nil {
		return
	}
	for i := range h.gaps {
		x := &h.gaps[i]
		if end := max(cut, x.back()); x.partition == p && (x.skippedTo > end || x.isOpen() && x.to > cut) {
			x.skippedTo = end
			s.unsaved[k] = struct{}{}
		}
	}
}

// reopenLoss lets the next commit say what was skipped behind the records that were given up below end.
func (s *missed) reopenLoss(k missedKey, p kafka.PartitionIndex, end kafka.Offset) {
	h := s.get(k)
	if h == nil {
		return
	}
	for i := range h.gaps {
		if x := &h.gaps[i]; x.partition == p && x.cause == wire.MissedByLoss && x.to == end && x.skippedTo == end {
			x.skippedTo = kafka.NoOffset
			s.unsaved[k] = struct{}{}
		}
	}
}

// resume takes a commit.
func (s *missed) resume(group string, p kafka.PartitionIndex, c committed) {
	k := missedKey{group, c.topicID}
	h := s.get(k)
	if h == nil || c.offset < 0 {
		return
	}
	for i := range h.gaps {
		if h.gaps[i].partition == p && h.gaps[i].resume(c.offset) {
			s.unsaved[k] = struct{}{}
		}
	}
}

// saveMissed writes the histories that have changed, as far as the batch and the log have room. Tick does the rest.
func (o *operation) saveMissed() {
	if len(o.missed.unsaved) == 0 || o.noRoom() {
		return
	}
	for _, k := range slices.SortedFunc(maps.Keys(o.missed.unsaved), missedKey.compare) {
		if o.full() {
			return
		}
		o.record(encodeMissedKey(k), encodeHistory(o.missed.get(k)))
		delete(o.missed.unsaved, k)
	}
}

// expireMissed drops the histories that are old, and those of topics that are gone for good.
func (o *operation) expireMissed() {
	for group, topics := range o.missed.of {
		for id, h := range topics {
			if o.expiry-h.gaps[len(h.gaps)-1].at >= millis(missedLife) || !o.mayExist(id) {
				o.missed.drop(missedKey{group, id})
			}
		}
	}
}

// deleteMissed ends the deletion of a group, which has got so far as code says. One of which only gaps are left exists for that.
func (o *operation) deleteMissed(group string, code kafka.ErrorCode) kafka.ErrorCode {
	if len(o.missed.of[group]) == 0 || code != kafka.ErrNone && code != kafka.ErrGroupIDNotFound {
		return code
	}
	for id := range o.missed.of[group] {
		o.missed.drop(missedKey{group, id})
	}
	o.saveMissed()
	return o.savedCode()
}

// savedCode asks the caller to come again while the log lacks something.
func (o *operation) savedCode() kafka.ErrorCode {
	if len(o.missed.unsaved) > 0 {
		return kafka.ErrCoordinatorLoadInProgress
	}
	return kafka.ErrNone
}
