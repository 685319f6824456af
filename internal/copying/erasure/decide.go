package erasure

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// Survey is all that is known about the topics with one name.
type Survey struct {
	Call     Call
	Topic    *meta.Topic   // Topic has the name now, and is nil if none has.
	Deleted  []*meta.Topic // Deleted had the name, and can still be undeleted.
	Findings []Findings
}

// Present returns the log of each partition, and the partitions whose leader has not answered. Their offsets are 0.
func (s *Survey) Present() (logs []Log, leaderless []int) {
	if s.Topic == nil {
		return nil, nil
	}
	led := map[kafka.PartitionIndex]Log{}
	for _, f := range s.Findings {
		for _, l := range f.Led {
			if p, exists := s.Topic.Partition(l.Partition); exists && p.Leader == f.Holder {
				led[l.Partition] = l
			}
		}
	}
	for i := range s.Topic.Partitions {
		l, hasAnswered := led[kafka.PartitionIndex(i)]
		logs = append(logs, l)
		if !hasAnswered {
			leaderless = append(leaderless, i)
		}
	}
	return logs, leaderless
}

// AtCutOff returns the log of each partition, limited to the offsets at the cut-off. If no cut-off was recorded at or after
// that time, the present offsets stand in, because they cover more.
func (s *Survey) AtCutOff() []Log {
	logs, leaderless := s.Present()
	for i := range logs {
		l := &logs[i]
		switch recorded := s.Topic.CutOffFrom(s.Call.CutOff); {
		case recorded == nil:
		case i >= len(recorded.Partitions) || slices.Contains(leaderless, i):
			l.LogBounds = meta.LogBounds{}
		default: // A forced recovery can lower the log end.
			start := l.Start
			l.Start, l.End = recorded.Partitions[i].Start, min(recorded.Partitions[i].End, l.End)
			if s.Call.ByKey {
				l.trimmedEnd = min(start, l.End)
			}
			if l.SupersedeEnd < l.End { // Otherwise the store is checked for all that compaction has removed below the end.
				l.Start = max(l.Start, l.trimmedEnd)
			}
		}
		// The store must lack what the leader has removed. If that is not everything yet, the leader is listed itself.
		l.SupersedeEnd, l.Reaped = min(l.SupersedeEnd, l.End), min(l.Reaped, l.End)
	}
	return logs
}

// isLeft reports whether the copy can have deleted records, given the logs at the cut-off.
func (c Copy) isLeft(logs []Log) bool {
	if c.Partition == None {
		return true
	}
	if int(c.Partition) >= len(logs) { // The partition is newer than the cut-off.
		return false
	}
	switch l := logs[c.Partition]; c.Kind {
	case TrimmedRecords:
		return c.From < max(l.Start, l.trimmedEnd)
	case AbortedRecords: // A segment with lower offsets is listed as trimmed.
		return l.Start <= c.From && c.From < l.End
	default:
		return c.From < max(l.Start, l.End)
	}
}

// Decide lists the places that can still hold records that were deleted before the cut-off.
func (s *Survey) Decide(hasArchive bool) Report {
	r := Report{Topic: s.Call.Topic, CutOff: s.Call.CutOff, Exists: s.Topic != nil, Places: s.places(), Unknown: []string{},
		NotSeen: notSeen(hasArchive)}
	if r.Exists {
		r.IsMirror, r.Places = s.Topic.Mirror.IsCopying(), append(r.Places, s.staleReplicas()...)
	}
	for _, t := range s.Deleted {
		r.Places = append(r.Places, Place{Kind: DeletedTopic, Detail: "a deleted topic of this name can still be undeleted",
			Until: t.Deleted.Until, Remedy: fmt.Sprintf("`%s` removes it now.", shell.Holdfast("topic purge", r.Topic))})
	}
	logs, leaderless := s.Present()
	if len(leaderless) > 0 {
		r.Unknown = append(r.Unknown, fmt.Sprintf("no leader has answered for %d of %s, such as partition %d",
			len(leaderless), units.Plural(len(logs), "partition"), leaderless[0]))
	}
	for _, f := range s.Findings {
		for _, text := range f.Errors {
			if f.Holder != None {
				text = fmt.Sprintf("broker %d: %s", f.Holder, text)
			}
			r.Unknown = append(r.Unknown, text)
		}
	}
	if r.Exists && !slices.ContainsFunc(logs, Log.HasDeleted) && len(r.Places)+len(r.Unknown) == 0 {
		r.Notes = append(r.Notes, "No record of this topic has been trimmed, expired or compacted away.")
	}
	return r
}

// places merges the copies that are left. Those that a trim ends are merged only within a partition.
func (s *Survey) places() []Place {
	type key struct {
		detail, remedy, suspended string
		trimmed                   kafka.PartitionIndex
	}
	list, index, logs := []Place{}, map[key]int{}, s.AtCutOff()
	for _, f := range s.Findings {
		for _, c := range f.Copies {
			if !c.isLeft(logs) {
				continue
			}
			k := key{c.Detail, c.Remedy, c.Suspended, None}
			if c.endsWithTrim() {
				k.trimmed = c.Partition
			}
			if _, isKnown := index[k]; !isKnown {
				index[k], list = len(list), append(list, c.Place)
			}
			p := &list[index[k]]
			p.Until, p.Offset = max(p.Until, c.Until), max(p.Offset, c.Offset)
			p.Brokers, p.Partitions = inserted(p.Brokers, f.Holder), inserted(p.Partitions, c.Partition)
		}
	}
	present, _ := s.Present()
	for i, p := range list {
		if p.endsWithTrim() {
			list[i].Offset, list[i].Remedy = s.trimRemedy(p, logs[p.Partitions[0]], present[p.Partitions[0]].Start)
		}
	}
	return list
}

func (p Place) endsWithTrim() bool { return p.Kind == TrimmedRecords || p.Kind == AbortedRecords }

// trimRemedy returns the trim that ends a place, whose Offset is the end of its first segment or chunk. `l` is the log at the
// cut-off, and `start` the present log start.
func (s *Survey) trimRemedy(p Place, l Log, start kafka.Offset) (to kafka.Offset, remedy string) {
	to = p.Offset
	if p.Kind == AbortedRecords && (start < l.End || to < l.End) { // Otherwise they are trimmed, but share a segment with later records.
		to = l.End
	}
	trim := shell.Holdfast("topic trim", s.Call.Topic).With("-p", l.Partition, "-o", to)
	now := fmt.Sprintf("`%s` deletes them now, with up to %s.", trim, units.Plural(max(to-start, 0), "other record"))
	if s.Topic.Mirror.IsCopying() {
		now = "The topic is a mirror, so trim it at the source."
	}
	return to, fmt.Sprintf("They stay until retention has deleted all offsets below %d. %s", to, now)
}

// inserted adds a broker or a partition to a sorted list, unless it is None or in the list.
func inserted[N ~int32](sorted []N, n N) []N {
	if i, has := slices.BinarySearch(sorted, n); n != None && !has {
		return slices.Insert(sorted, i, n)
	}
	return sorted
}
