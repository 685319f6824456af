package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// The offset ranges that a group has missed (gaps) are stored separately from the group, so that they outlive a
// group whose offsets have expired.

const (
	// gapsKept is the maximum number of gaps that are kept per group and topic.
	gapsKept = 16
	// missedLife is how long a group's gaps in a topic are kept after the newest gap was recorded.
	missedLife = 30 * 24 * time.Hour
	// missedRoom is the memory limit, in bytes, for the gaps of one state machine. Gaps do not count towards
	// Weight, so they never cause an offset commit to be rejected.
	missedRoom = 4 << 20
	// missedRoomInUse is the higher limit for a group that has members or recent commits in the topic, or that the
	// topic waits for, so that abandoned groups cannot crowd out the gaps that raise a warning.
	missedRoomInUse = 2 * missedRoom
	// historyWeight is the memory of one gapHistory with all its gaps, and countedWeight that of one entry of
	// gapHistory.countedTo. Both are in bytes.
	historyWeight, countedWeight = 1536, 32
)

// gap is a range of offsets [from, to) in a partition that a group has missed: the group had not committed the
// range when the records were deleted or when the group's offset expired.
type gap struct {
	partition kafka.PartitionIndex
	from, to  kafka.Offset
	at        kafka.Timestamp
	cause     wire.MissedCause
	// skippedTo is the group's first committed offset after the gap, or kafka.NoOffset if no commit has arrived
	// yet. A Fetch request names no group, so the broker cannot know whether the records from skippedFrom() up to
	// skippedTo were read.
	skippedTo kafka.Offset
}

// skippedFrom returns the first offset at which the log may still have records that the group has skipped because
// of this gap.
func (x *gap) skippedFrom() kafka.Offset {
	if x.cause.MayKeepRecords() {
		return x.from
	}
	return x.to
}

func (x *gap) isOpen() bool { return x.skippedTo == kafka.NoOffset }

// applyCommit updates skippedTo for a newly committed offset, and reports whether the gap has changed.
func (x *gap) applyCommit(offset kafka.Offset) bool {
	before := x.skippedTo
	switch {
	case !x.isOpen(): // a group that commits a lower offset will read the skipped records after all
		x.skippedTo = min(x.skippedTo, max(offset, x.skippedFrom()))
	// If the gap's records are gone, a commit below the gap's end is ignored: the consumer is processing records
	// that it had already fetched, and may still jump ahead.
	case offset >= x.to, x.cause.MayKeepRecords():
		x.skippedTo = max(offset, x.skippedFrom())
	}
	return x.skippedTo != before
}

// gapHistory holds the offset ranges that one group has missed in one topic.
type gapHistory struct {
	total int64 // number of missed offsets, including those of gaps that were evicted
	gaps  []gap // oldest first; never empty
	// countedTo holds, for each partition, the offset up to which deleted records have been counted, because a
	// leader may report a deletion more than once. The map is not written to the log.
	countedTo map[kafka.PartitionIndex]kafka.Offset
}

// counted returns the offset up to which deleted records of partition p have been counted as missed. h may be nil.
func (h *gapHistory) counted(p kafka.PartitionIndex) (end kafka.Offset) {
	if h == nil {
		return 0
	}
	if offset, known := h.countedTo[p]; known {
		return offset
	}
	for _, x := range h.gaps {
		if x.partition == p && x.cause.RaisesStart() {
			end = max(end, x.to)
		}
	}
	return end
}

// hasLoss reports whether x is a range of lost records that the history already contains. h may be nil.
func (h *gapHistory) hasLoss(x gap) bool {
	return h != nil && x.cause == wire.MissedByLoss && slices.ContainsFunc(h.gaps, func(old gap) bool {
		return old.cause == x.cause && old.partition == x.partition && old.from <= x.from && old.to == x.to
	})
}

func (h *gapHistory) setCounted(p kafka.PartitionIndex, end kafka.Offset) {
	if h.countedTo == nil {
		h.countedTo = map[kafka.PartitionIndex]kafka.Offset{}
	}
	h.countedTo[p] = end
}

// add appends x as the newest gap, and returns by how many offsets the total has grown. An open gap of the same
// partition is closed. That gap is merged into x if both have the same cause, their records are gone from the log,
// and the group's offset `committed` has not passed the end of the older gap.
func (h *gapHistory) add(x gap, committed kafka.Offset) int64 {
	more := int64(x.to - x.from)
	if i := slices.IndexFunc(h.gaps, func(old gap) bool { return old.partition == x.partition && old.isOpen() }); i >= 0 && x.isOpen() {
		old := &h.gaps[i]
		old.skippedTo = old.skippedFrom() // close the older gap, because the next commit belongs to the newer one
		if old.cause == x.cause && !x.cause.MayKeepRecords() && committed <= old.to {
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

// missedKey identifies a gapHistory by group and topic id.
type missedKey struct {
	group string
	topic kafka.TopicID
}

func (k missedKey) compare(other missedKey) int {
	return cmp.Or(cmp.Compare(k.group, other.group), slices.Compare(k.topic[:], other.topic[:]))
}

func (k missedKey) weight(h *gapHistory) int64 {
	return int64(historyWeight + len(k.group) + countedWeight*len(h.countedTo))
}

// missed holds the gap histories of all groups in one state machine.
type missed struct {
	of      map[string]map[kafka.TopicID]*gapHistory
	all     map[missedKey]*gapHistory // the same histories as `of`, for scrapes: one map is much faster to read than many
	unsaved map[missedKey]struct{}    // the histories that have changed since they were written to the log
	held    map[missedKey]map[kafka.PartitionIndex]heldGap
	weight  int64
	// found counts the missed offsets since the last TakeMissedCount, including gaps that were not stored for lack
	// of memory.
	found int64
}

func newMissed() missed {
	return missed{of: map[string]map[kafka.TopicID]*gapHistory{}, all: map[missedKey]*gapHistory{},
		unsaved: map[missedKey]struct{}{}, held: map[missedKey]map[kafka.PartitionIndex]heldGap{}}
}

func (s *missed) get(k missedKey) *gapHistory { return s.of[k.group][k.topic] }

// set replaces the gap history for the key k. A nil h deletes the history.
func (s *missed) set(k missedKey, h *gapHistory) {
	if old := s.get(k); old != nil {
		s.weight -= k.weight(old)
		delete(s.of[k.group], k.topic)
		delete(s.all, k)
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
	s.all[k] = h
	s.weight += k.weight(h)
}

func (s *missed) drop(k missedKey) {
	s.set(k, nil)
	s.unsaved[k] = struct{}{}
}

// add records the gap x for a group whose committed offset is `committed`. If a new history is needed and would
// exceed the memory limit, the gap is only counted and not stored.
func (s *missed) add(k missedKey, x gap, committed kafka.Offset, room int64) {
	h := s.get(k)
	if h == nil {
		h = &gapHistory{}
		if s.weight+k.weight(h) > room {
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

// rewindCounted handles a truncation of partition p to the offset `logEnd`. New records reuse the offsets from
// there on, so a later deletion of those offsets must not be ignored as a duplicate report.
func (s *missed) rewindCounted(k missedKey, p kafka.PartitionIndex, logEnd kafka.Offset) {
	if h := s.get(k); h.counted(p) > logEnd {
		s.weight -= k.weight(h)
		h.setCounted(p, logEnd)
		s.weight += k.weight(h)
	}
}

// capSkipped handles a truncation of partition p to the offset `logEnd`. It lowers skippedTo in the partition's
// gaps, so that no gap points an operator to skipped records that do not exist any more.
func (s *missed) capSkipped(k missedKey, p kafka.PartitionIndex, logEnd kafka.Offset) {
	h := s.get(k)
	if h == nil {
		return
	}
	for i := range h.gaps {
		x := &h.gaps[i]
		if end := max(logEnd, x.skippedFrom()); x.partition == p && (x.skippedTo > end || x.isOpen() && x.to > logEnd) {
			x.skippedTo = end
			s.unsaved[k] = struct{}{}
		}
	}
}

// reopenLoss reopens the gap for lost records that ends at the offset `end`, so that the group's next commit
// records how far the consumer skipped beyond the loss.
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

// applyCommit updates the group's gaps in partition p for the newly committed offset c.
func (s *missed) applyCommit(group string, p kafka.PartitionIndex, c committed) {
	k := missedKey{group, c.topicID}
	h := s.get(k)
	if h == nil || c.offset < 0 {
		return
	}
	for i := range h.gaps {
		if h.gaps[i].partition == p && h.gaps[i].applyCommit(c.offset) {
			s.unsaved[k] = struct{}{}
		}
	}
}

// saveMissed writes the changed gap histories, as far as the batch and the log have room. Tick writes the remaining
// ones.
func (o *operation) saveMissed() {
	if len(o.missed.unsaved) == 0 || o.noRoom() {
		return
	}
	for _, k := range slices.SortedFunc(maps.Keys(o.missed.unsaved), missedKey.compare) {
		if o.full() {
			return
		}
		o.record(encodeMissedKey(k), encodeHistory(o.missed.stored(k)))
		delete(o.missed.unsaved, k)
	}
}

// expireMissed deletes the gap histories that are older than missedLife or whose topic has been purged.
func (o *operation) expireMissed() {
	for group, topics := range o.missed.of {
		for id, h := range topics {
			if o.expiry-h.gaps[len(h.gaps)-1].at >= millis(missedLife) || !o.mayExist(id) {
				o.missed.drop(missedKey{group, id})
			}
		}
	}
}

// deleteMissed deletes a group's gaps as the last step of DeleteGroups. `code` is the result of the earlier steps,
// and the final result is returned. A group of which only gaps are left counts as existing.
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

// savedCode returns COORDINATOR_LOAD_IN_PROGRESS, so that the caller retries, while some gap history is not written
// to the log yet. Otherwise it returns ErrNone.
func (o *operation) savedCode() kafka.ErrorCode {
	if len(o.missed.unsaved) > 0 {
		return kafka.ErrCoordinatorLoadInProgress
	}
	return kafka.ErrNone
}
