package erasure

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// none stands for no broker or no partition.
const none = -1

// Survey is all that is known about the topics with one name.
type Survey struct {
	Name        string
	CutOff, Now kafka.Timestamp
	Topic       *meta.Topic   // Topic has the name now, and is nil if none has.
	Deleted     []*meta.Topic // Deleted had the name, and can still be undeleted.
	Brokers     []Broker
	Store       Store
	WipeDelay   time.Duration
	Errors      []string
	// IsFinalised is false below meta.LevelRelease080, where neither a cut-off nor a request for an upload is recorded.
	IsFinalised bool
}

// leaders returns the leading replica of each partition, or nil where no leader has answered.
func (s *Survey) leaders() []*Replica {
	if s.Topic == nil {
		return nil
	}
	leaders := make([]*Replica, len(s.Topic.Partitions))
	for _, b := range s.Brokers {
		for i, r := range b.Replicas {
			if p, exists := s.Topic.Partition(r.Partition); exists && r.Leads && p.Leader == b.ID {
				leaders[r.Partition] = &b.Replicas[i]
			}
		}
	}
	return leaders
}

// Bounds returns the offsets of each partition at the cut-off, and the partitions without a leader. If no cut-off was
// recorded at or after that time, the present offsets stand in, because they cover more.
func (s *Survey) Bounds() (bounds []meta.LogBounds, leaderless []kafka.PartitionIndex) {
	for i, leader := range s.leaders() {
		var b meta.LogBounds
		switch recorded := s.Topic.CutOffFrom(s.CutOff); {
		case leader == nil:
			leaderless = append(leaderless, kafka.PartitionIndex(i))
		case recorded == nil:
			b = leader.Bounds
		case i < len(recorded.Partitions): // A forced recovery can lower the log end.
			b = meta.LogBounds{Start: recorded.Partitions[i].Start, End: min(recorded.Partitions[i].End, leader.Bounds.End)}
		}
		bounds = append(bounds, b)
	}
	return bounds, leaderless
}

// Erased returns what the manifests must have reached. It leaves out the partitions from which nothing was deleted.
func (s *Survey) Erased() map[kafka.PartitionIndex]Erased {
	all := map[kafka.PartitionIndex]Erased{}
	bounds, _ := s.Bounds()
	for i, leader := range s.leaders() {
		if leader == nil {
			continue
		}
		// If the leader has not removed everything yet, it is listed itself.
		e := Erased{Start: bounds[i].Start, Cleaned: min(bounds[i].End, leader.SupersedeEnd), Reaped: min(bounds[i].End, leader.Reaped)}
		if e != (Erased{}) {
			all[leader.Partition] = e
		}
	}
	return all
}

// decision builds the places of one Report.
type decision struct {
	*Survey
	placeList
	bounds  []meta.LogBounds
	leading []*Replica
	// trimTo has the end of the segments and chunks that hold both trimmed and later records.
	trimTo map[kafka.PartitionIndex]kafka.Offset
	again  string // again is the remedy of repeating the erasure.
}

// Decide lists the places that can still hold records that were deleted before the cut-off.
func Decide(s *Survey) Report {
	r := Report{Topic: s.Name, CutOff: s.CutOff, Exists: s.Topic != nil, Unknown: append([]string{}, s.Errors...), NotSeen: notSeen}
	d := decision{Survey: s, placeList: placeList{[]Place{}, map[placeKey]int{}}, trimTo: map[kafka.PartitionIndex]kafka.Offset{},
		again: fmt.Sprintf("Run `%s`.", shell.Holdfast("topic erase", s.Name).With("--cut-off", FormatCutOff(s.CutOff)))}
	var leaderless []kafka.PartitionIndex
	d.bounds, leaderless = s.Bounds()
	d.leading = s.leaders()
	if len(leaderless) > 0 {
		r.Unknown = append(r.Unknown, fmt.Sprintf("no leader has answered for %d of %d partitions, such as partition %d",
			len(leaderless), len(d.bounds), leaderless[0]))
	}
	for _, b := range s.Brokers {
		for _, text := range b.Errors {
			r.Unknown = append(r.Unknown, fmt.Sprintf("broker %d: %s", b.ID, text))
		}
		for _, replica := range b.Replicas {
			r.IsCompacted = r.IsCompacted || replica.Compaction != nil
			d.replica(b.ID, replica)
		}
		d.broker(b)
	}
	d.store()
	for _, p := range slices.Sorted(maps.Keys(d.trimTo)) {
		d.addUntilTrimmed(TrimmedRecords, "trimmed records share a segment or a stored chunk with later ones", p, d.trimTo[p])
	}
	for _, t := range s.Deleted {
		d.add(Place{Kind: DeletedTopic, Detail: "a deleted topic of this name can still be undeleted", Until: t.Deleted.Until,
			Remedy: fmt.Sprintf("`%s` removes it now.", shell.Holdfast("topic purge", s.Name))}, none, none)
	}
	r.Places = d.list
	hasDeleted := func(l *Replica) bool { return l == nil || max(l.Bounds.Start, l.SupersedeEnd, l.Reaped) > 0 }
	if r.Exists && !slices.ContainsFunc(d.leading, hasDeleted) && len(r.Places)+len(r.Unknown) == 0 {
		r.Notes = append(r.Notes, "No record of this topic has been trimmed, expired or compacted away.")
	}
	if !s.IsFinalised && len(r.Places) > 0 {
		r.Notes = append(r.Notes, "The upgrade is not finalised, so backups keep what compaction has removed, and later deletions "+
			"count too. Run `holdfast cluster upgrade`, and then erase again.")
	}
	return r
}

// FormatCutOff returns a cut-off as the flag --cut-off takes it.
func FormatCutOff(at kafka.Timestamp) string {
	return time.UnixMilli(int64(at)).UTC().Format("2006-01-02T15:04:05.000Z")
}

func (d *decision) boundsOf(p kafka.PartitionIndex) meta.LogBounds {
	if p < 0 || int(p) >= len(d.bounds) {
		return meta.LogBounds{}
	}
	return d.bounds[p]
}

// removedBelow returns the offset below which a partition's files that were removed can have deleted records.
func (d *decision) removedBelow(p kafka.PartitionIndex) kafka.Offset {
	return max(d.boundsOf(p).Start, d.boundsOf(p).End)
}

func (d *decision) addUntilTrimmed(kind Kind, detail string, p kafka.PartitionIndex, to kafka.Offset) {
	start := d.boundsOf(p).Start
	if leader := d.leading[p]; leader != nil {
		start = leader.Bounds.Start
	}
	now := fmt.Sprintf("`%s` deletes them now, with up to %s.", shell.Holdfast("topic trim", d.Name).With("-p", p, "-o", to),
		units.Plural(max(to-start, 0), "other record"))
	if d.Topic.Mirror.IsCopying() {
		now = "The topic is a mirror, so trim it at the source."
	}
	remedy := fmt.Sprintf("They stay until retention has deleted all offsets below %d. %s", to, now)
	d.add(Place{Kind: kind, Detail: detail, Offset: to, Remedy: remedy}, none, p)
}

func (d *decision) replica(broker kafka.BrokerID, r Replica) {
	b := d.boundsOf(r.Partition)
	hasTrimmed := r.First.From < r.First.To && r.First.From < b.Start
	if hasTrimmed && r.First.To > b.Start {
		d.trimTo[r.Partition] = max(d.trimTo[r.Partition], r.First.To)
	}
	if hasTrimmed && r.First.To <= b.Start || r.Unlinked != kafka.NoOffset && r.Unlinked < d.removedBelow(r.Partition) {
		d.add(Place{Kind: DeletedFiles, Detail: "segment files await their deletion (file.delete.delay.ms)",
			Until: d.Now + kafka.Timestamp(r.FileDelayMillis)}, broker, r.Partition)
	}
	if r.Compaction != nil {
		d.compacted(broker, r, b.End)
	} else if b.Start <= r.Aborted && r.Aborted < b.End { // A segment with lower offsets is listed above.
		to := b.End
		if r.Bounds.Start >= to { // They are trimmed, but share a segment with later records.
			to = max(to, r.First.To)
		}
		d.addUntilTrimmed(AbortedRecords, "transactions that were aborted, or are still open, have records in the log", r.Partition, to)
	}
}

func (d *decision) compacted(broker kafka.BrokerID, r Replica, end kafka.Offset) {
	c, suspended := r.Compaction, ""
	if c.Stuck {
		suspended = c.State
	}
	if c.Cleaned < end {
		d.add(Place{Kind: Uncompacted, Detail: "compaction has not reached the cut-off", Remedy: d.again, Suspended: c.State},
			broker, r.Partition)
	}
	for _, t := range c.Tombstones {
		if t.From >= end {
			break
		}
		if t.Expires <= d.Now { // The state names the replica that the tombstones wait for.
			suspended = c.State
		}
		until := max(t.Expires, d.Now)
		if until == math.MaxInt64 { // A pause makes delete.retention.ms unlimited.
			until = 0
		}
		d.add(Place{Kind: TombstoneKeys, Detail: "tombstones keep their keys for delete.retention.ms", Until: until, Suspended: suspended},
			broker, r.Partition)
	}
	if c.LastTombstone != kafka.NoOffset && c.LastTombstone < end {
		d.add(Place{Kind: LastTombstone, Detail: "a tombstone keeps its key while it is the partition's last record",
			Remedy: fmt.Sprintf("Write a record with another key to partition %d, for a mirror at its source. %s", r.Partition, d.again),
			Offset: c.LastTombstone}, none, r.Partition)
	}
}

// broker adds the places of a broker that are not part of a replica.
func (d *decision) broker(b Broker) {
	isUnwiped := b.OthersUnwiped
	for p, from := range b.Unwiped {
		isUnwiped = isUnwiped || from < d.removedBelow(p)
	}
	if isUnwiped {
		d.add(Place{Kind: Journal, Detail: "the journal is not wiped yet", Until: d.Now + kafka.Timestamp(d.WipeDelay.Milliseconds()),
			Suspended: b.WipeError}, b.ID, none)
	}
	for _, path := range b.Trash {
		d.add(Place{Kind: DeletedFiles, Detail: path + " is being deleted", Remedy: "If it stays, restart the broker."}, b.ID, none)
	}
	for _, path := range b.SetAside {
		d.add(Place{Kind: SetAside, Detail: path + " has records that no replica serves", Remedy: "It may have the only copy of " +
			"other records. `holdfast doctor` says whether the broker will delete it; if not, delete it once you need none of them."},
			b.ID, none)
	}
	for _, p := range b.Uploads {
		// The leader's upload extends or replaces the current manifest, which is checked. Any other may store older records.
		isChecked := slices.ContainsFunc(d.Store.Partitions, func(s StoredPartition) bool { return s.Partition == p && s.HasManifest })
		if p == none || slices.ContainsFunc(d.Store.Partitions, func(s StoredPartition) bool { return s.Partition == p }) &&
			!(isChecked && d.Topic.Partitions[p].Leader == b.ID) {
			d.add(Place{Kind: Backup, Detail: "an upload that may have deleted records has not ended", Remedy: d.again}, b.ID, p)
		}
	}
}

func (d *decision) store() {
	s := d.Store
	for _, p := range s.Partitions {
		if p.IsUncompacted {
			d.add(Place{Kind: Backup, Detail: "new restore points still get values or tombstones that compaction has removed",
				Remedy: d.again + " It asks for a new upload."}, none, p.Partition)
		}
		if p.IsUntrimmed {
			d.add(Place{Kind: Backup, Detail: "the backup or tier has not followed the log start yet",
				Remedy: "The next restore point does that; `holdfast archive point` makes one now."}, none, p.Partition)
		}
		if p.FirstChunkEnd > 0 {
			d.trimTo[p.Partition] = max(d.trimTo[p.Partition], p.FirstChunkEnd)
		}
		if p.HasOlder {
			d.add(Place{Kind: RestorePoints, Detail: "older restore points or failed uploads have objects in the store",
				Until: s.OlderUntil, Suspended: s.Suspended}, none, p.Partition)
		}
	}
	if s.Purged > 0 {
		d.add(Place{Kind: RestorePoints, Detail: "the store has objects of a purged topic that had this name, or whose name is not known",
			Until: s.PurgedUntil, Suspended: s.Suspended}, none, none)
	}
}
