package broker

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// Damages are the replicas of a broker that have lost records, or whose logs do not open. They
// decide what the controller is told and which log is made anew, and do neither. They have no lock.
//
// The controller is told first: a replica that is marked counts as an empty one until it is in
// the ISR again, and is neither elected nor believed.
type Damages map[kafka.TopicIDPartition]*damage

// damage is what is wrong with one replica.
type damage struct {
	err    error
	closed bool // the log does not open: make it anew from the leader's copy, once it is marked
	// tell: the controller is to know. Of a log that does not open it is not as long as
	// nobody could lead in its place.
	tell bool
	told bool // of a loss: the controller has it
	// toldAt: the controller has decided on the damage with the metadata up to here. Later
	// metadata may let it decide otherwise.
	toldAt kafka.Offset
	// epoch is the last one in which the replica may have told its leader how far it is.
	epoch kafka.LeaderEpoch
	// served is the last epoch in which the leader was seen to have its log.
	served kafka.LeaderEpoch
	// short is set for the only replica of a partition: it is not marked, and goes on.
	short *controller.ShortCopy
}

func (d *damage) replica(id kafka.TopicIDPartition) controller.DamagedReplica {
	return controller.DamagedReplica{ID: id, Followed: d.epoch}
}

// isKnownTo reports whether the metadata has what the controller made of a loss.
func (d *damage) isKnownTo(image *meta.Image) bool { return d.told && image.Offset() >= d.toldAt }

// LostError says that a log was found to end below what was known to be committed.
type LostError struct {
	HighWatermark kafka.Offset // NoOffset: how much is missing is not known, and perhaps nothing is
	End           kafka.Offset
	// Reaped is set where the leader has removed tombstones up to this offset, which is above End.
	Reaped kafka.Offset
}

// Error says how much is missing.
func (e *LostError) Error() string {
	if e.Reaped > 0 {
		return fmt.Sprintf("the log ends at %d, and its leader has removed tombstones up to %d: "+
			"the replica has lost records or has just fallen out of sync; it counts as empty until it has caught up", e.End, e.Reaped)
	}
	if e.HighWatermark == kafka.NoOffset {
		return fmt.Sprintf("the topic was in page-cache mode when this broker died: "+
			"acknowledged records may be missing after offset %d; the replica counts as empty until it has caught up", e.End)
	}
	return fmt.Sprintf("the log ends at %d, though its high watermark was %d: "+
		"acknowledged records are missing here; the replica counts as empty until it has caught up", e.End, e.HighWatermark)
}

func compareIDs(x, y kafka.TopicIDPartition) int {
	return cmp.Or(bytes.Compare(x.TopicID[:], y.TopicID[:]), cmp.Compare(x.Partition, y.Partition))
}

// Lacks returns what a replica that was opened has lost, nil for nothing. mayLack says that it may
// have lost its tail, and counts as long as the metadata has not marked it. A replica without
// others is not marked, because nobody could take its place: see shortCopy.
func Lacks(self kafka.BrokerID, p *partition.Partition, state meta.Partition, mayLack bool) *LostError {
	high, lost := p.Lost()
	if !lost && !slices.Contains(state.Lost, self) { // else the controller knows
		high, lost = kafka.NoOffset, mayLack
	}
	if !lost || len(state.Replicas) < 2 {
		return nil
	}
	return &LostError{HighWatermark: high, End: p.Log().End()}
}

// Opened notes a replica whose log is open, and what it lacks: nil for nothing.
func (s Damages) Opened(id kafka.TopicIDPartition, state meta.Partition, lacks *LostError) {
	if s.IsClosed(id) { // it opens after all
		delete(s, id)
	}
	if lacks != nil && s[id] == nil {
		s[id] = &damage{err: lacks, tell: true, epoch: state.LeaderEpoch}
	}
}

// Missed notes that a follower has learned from its leader that it lacks committed records below an offset. It
// returns the loss if that is news, and if elections count on the replica.
func (s Damages) Missed(self kafka.BrokerID, p *partition.Partition, state meta.Partition, below kafka.Offset) *LostError {
	if s[p.ID()] != nil || !isElectable(state, self) {
		return nil
	}
	lacks := &LostError{HighWatermark: kafka.NoOffset, End: p.Log().End(), Reaped: below}
	s.Opened(p.ID(), state, lacks)
	return lacks
}

// Closed notes a log that does not open. It reports whether the log is damaged and can be made
// anew from another replica's copy; any other reason may go away by itself.
func (s Damages) Closed(self kafka.BrokerID, id kafka.TopicIDPartition, state meta.Partition, image *meta.Image, err error) bool {
	if _, rot := errors.AsType[*log.CorruptionError](err); !rot && !vfs.BadSector(err) || len(state.Replicas) < 2 {
		return false
	}
	if !s.IsClosed(id) {
		d := &damage{err: err, closed: true, epoch: state.LeaderEpoch, served: kafka.NoLeaderEpoch}
		d.tell = d.replica(id).IsNews(self, image)
		s[id] = d
	}
	return true
}

// IsClosed reports whether a log did not open and is damaged.
func (s Damages) IsClosed(id kafka.TopicIDPartition) bool {
	d := s[id]
	return d != nil && d.closed
}

// StayClosed reports whether a log did not open and is to be made anew. Until that is decided
// it is tried again with every look at its topic: somebody may have mended it.
func (s Damages) StayClosed(self kafka.BrokerID, id kafka.TopicIDPartition, state meta.Partition) bool {
	return s.IsClosed(id) && slices.Contains(state.Lost, self)
}

// MayNotLead reports whether a partition must not be led here: it has lost records, and the
// controller may not have known when it chose.
func (s Damages) MayNotLead(id kafka.TopicIDPartition, state meta.Partition, image *meta.Image) bool {
	d := s[id]
	return d != nil && !d.closed && (state.LeaderEpoch <= d.epoch || !d.isKnownTo(image))
}

// Report is what the controller does not know of, or can do something about with this metadata.
// The caller says who reports.
func (s Damages) Report(image *meta.Image) (report controller.ReportLost) {
	known := image != nil && image.FeatureLevel() >= meta.LevelRoles // else the controller may be an older one
	for id, d := range s {
		switch {
		case !d.tell, d.told, d.closed && !known:
		case d.closed:
			report.Damaged = append(report.Damaged, d.replica(id))
		case d.short != nil:
			report.Short = append(report.Short, *d.short)
		default:
			report.Replicas = append(report.Replicas, id)
		}
	}
	slices.SortFunc(report.Replicas, compareIDs)
	slices.SortFunc(report.Damaged, func(x, y controller.DamagedReplica) int { return compareIDs(x.ID, y.ID) })
	slices.SortFunc(report.Short, func(x, y controller.ShortCopy) int { return compareIDs(x.ID, y.ID) })
	return report
}

// Told notes that the controller has decided on a report, with the metadata up to an offset. It
// returns the replicas to look at once more: that metadata may have come before the answer.
func (s Damages) Told(report controller.ReportLost, at kafka.Offset) []kafka.TopicIDPartition {
	list := slices.Clone(report.Replicas)
	for _, c := range report.Short {
		list = append(list, c.ID)
	}
	open := len(list)
	for _, r := range report.Damaged {
		list = append(list, r.ID)
	}
	for i, id := range list {
		// A log may have opened, or been set aside, while the report was under way.
		if d := s[id]; d != nil && d.closed == (i >= open) {
			d.tell, d.told, d.toldAt = !d.closed, !d.closed, at
		}
	}
	return list
}

// Look compares the damage with the metadata. Replicas that are in sync again are well. ready
// lists the logs to set aside, so that empty ones are opened in their place: they are marked, and
// their leaders have their logs. news: there may be something to report.
func (s Damages) Look(self kafka.BrokerID, image *meta.Image) (ready []kafka.TopicIDPartition, news bool) {
	for id, d := range s {
		state, ok := image.Partition(id)
		switch {
		case !ok || !state.HasReplica(self), !d.closed && d.isKnownTo(image) && state.InSync(self):
			delete(s, id)
		case !d.closed:
		case !d.replica(id).CanBeMadeAnew(self, state):
			d.tell = image.Offset() > d.toldAt && d.replica(id).IsNews(self, image)
			news = news || d.tell
		case d.served == state.LeaderEpoch: // else see Unserved
			ready = append(ready, id)
		}
	}
	slices.SortFunc(ready, compareIDs)
	return ready, news
}

// Unserved lists the replicas that can be made anew as soon as their leaders are seen to have
// their logs: one that does not open either may be all that is left.
func (s Damages) Unserved(self kafka.BrokerID, image *meta.Image) (ids []kafka.TopicIDPartition) {
	for id, d := range s {
		if state, ok := image.Partition(id); ok && d.closed && d.served != state.LeaderEpoch && d.replica(id).CanBeMadeAnew(self, state) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, compareIDs)
	return ids
}

// Served notes that the leader of an epoch has its log.
func (s Damages) Served(id kafka.TopicIDPartition, epoch kafka.LeaderEpoch) {
	if d := s[id]; d != nil {
		d.served = epoch
	}
}

// isReady reports whether a log was, or is, to be set aside.
func (s Damages) isReady(id kafka.TopicIDPartition) bool {
	return s.IsClosed(id) && s[id].served != kafka.NoLeaderEpoch
}

// Emptied notes that a log was set aside. The replica is empty, and marked as such: it is well
// when it is in sync again.
func (s Damages) Emptied(id kafka.TopicIDPartition) {
	d := s[id]
	s[id] = &damage{err: d.err, tell: true, told: true, epoch: d.epoch}
}
