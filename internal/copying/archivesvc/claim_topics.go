package archivesvc

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// localTopics indexes a cluster's live topics by topic id, for comparison with a restore point. Names are not
// compared, because a client may have created an empty topic with the same name.
type localTopics struct {
	s     *Service
	image *meta.Image
	// copies has the mirrored and restored topics, keyed by the id of their source topic.
	copies   map[kafka.TopicID][]*meta.Topic
	progress map[kafka.TopicIDPartition]mirrorcall.Progress
}

func (s *Service) localTopicsOf(ctx context.Context, image *meta.Image) localTopics {
	h := localTopics{s: s, image: image, copies: map[kafka.TopicID][]*meta.Topic{},
		progress: map[kafka.TopicIDPartition]mirrorcall.Progress{}}
	for t := range image.EachTopic() {
		if t.Mirror != nil && t.Deleted == nil {
			h.copies[t.Mirror.SourceID] = append(h.copies[t.Mirror.SourceID], t)
		}
	}
	for l := range image.ClusterLinks() {
		progress, _ := s.o.Mirrors.Progress(ctx, image, l.Name)
		maps.Copy(h.progress, progress)
	}
	return h
}

// missingTopics returns the names of the restore point's topics that this cluster lacks. Claiming the archive would
// let their backups expire.
func (h localTopics) missingTopics(ctx context.Context, point *archivestore.ChosenPoint) (names []string, _ error) {
	var copied []*archive.Topic
	for i := range point.Body.Topics {
		switch t := &point.Body.Topics[i]; {
		case t.Deleted, t.Excluded, t.IsRegistry, h.hasOriginal(t.ID):
		case t.IsBeingRestored() && h.hasAllOf(t.PartOf, t):
		case !h.hasAllOf(t.ID, t):
			names = append(names, t.Name)
		case !h.hasAllOf(cmp.Or(t.PartOf, t.MirrorOf), t):
			copied = append(copied, t)
		}
	}
	hiding, err := point.HidingCopies(ctx, h.s.o.Env.Clock, copied)
	for _, t := range copied {
		if hiding[t.ID] && !h.s.o.Faults.Plants(h.s.o.Faults.HalfCopyCounts) {
			names = append(names, t.Name)
		}
	}
	return names, err
}

// widenIncomplete raises the end offset of each incomplete partition in `point` to the highest end found in the
// `earlier` restore points, back to the last point in which the partition was complete. Without this, a partition
// that had no leader would appear empty, and an empty mirror or an old disk would seem to have all its records.
func widenIncomplete(ctx context.Context, a archivestore.Archive, point *archive.Point, earlier []meta.PointID, image *meta.Image) error {
	isMirrored, open := map[kafka.TopicID]bool{}, map[kafka.TopicIDPartition]*archive.Partition{}
	for t := range image.EachTopic() {
		if t.Mirror != nil && t.Mirror.Phase != meta.Promoted {
			isMirrored[t.Mirror.SourceID] = true
		}
	}
	for _, t := range point.Body.Topics {
		for i, p := range t.Partitions {
			isHere := t.IsRegistry || image.TopicByID(kafka.TopicID(t.ID)) != nil
			if p.Lacks != "" && (isHere || isMirrored[kafka.TopicID(t.ID)] || isMirrored[kafka.TopicID(t.MirrorOf)]) {
				open[kafka.TopicIDPartition{TopicID: kafka.TopicID(t.ID), Partition: kafka.PartitionIndex(i)}] = &t.Partitions[i]
			}
		}
	}
	for _, id := range slices.Backward(earlier) {
		if len(open) == 0 {
			break
		}
		before, err := a.Point(ctx, id)
		if err != nil {
			return err
		}
		topics := before.ByID()
		for at, p := range open {
			then := topics[at.TopicID].Partition(at.Partition)
			if then.From < then.To && then.To > p.To {
				p.From, p.To, p.Manifest = then.From, then.To, then.Manifest
			}
			if then.Lacks == "" {
				delete(open, at)
			}
		}
	}
	return nil
}

func (h localTopics) hasOriginal(id archive.TopicID) bool {
	return h.image.Served().TopicByID(kafka.TopicID(id)) != nil
}

// hasAllOf reports whether this cluster has the topic `id`, or a complete copy of that topic. A mirror that is
// still copying, or was promoted by force, counts only if it reaches the end offsets of `listed`.
func (h localTopics) hasAllOf(id archive.TopicID, listed *archive.Topic) bool {
	if id == (archive.TopicID{}) {
		return false
	}
	return h.hasOriginal(id) || slices.ContainsFunc(h.copies[kafka.TopicID(id)], func(t *meta.Topic) bool {
		if h.s.o.Faults.Plants(h.s.o.Faults.HalfCopyCounts) {
			return true
		}
		return !t.Mirror.MayLackSourceRecords() && (t.Mirror.Phase == meta.Promoted || h.reaches(t, listed))
	})
}

// reaches reports whether the mirror `t` has not diverged and has reached all end offsets of `listed`. It is used
// for mirrors that are still copying or were promoted by force.
func (h localTopics) reaches(t *meta.Topic, listed *archive.Topic) bool {
	for i, p := range listed.Partitions {
		if p.From < p.To && h.endOf(t, kafka.PartitionIndex(i)) < p.To {
			return false
		}
	}
	return len(t.Mirror.Diverged) == 0
}

// missingRecords returns the partitions with records in the restore point that no future point would contain. This
// happens after a restore to an earlier time, with older disks, or if the local copy is excluded from backups.
func (h localTopics) missingRecords(ctx context.Context, point *archivestore.ChosenPoint) (notes []archivecall.PartitionError) {
	marks := (&pointBuilder{s: h.s}).fetchOffsets(ctx, h.s.backedUp(h.image))
	var unproven []*comparison
	for i := range point.Body.Topics {
		listed := &point.Body.Topics[i]
		here := slices.Clone(h.copies[kafka.TopicID(listed.ID)])
		if itself := h.image.Served().TopicByID(kafka.TopicID(listed.ID)); itself != nil {
			here = append(here, itself)
		}
		if listed.Excluded || listed.Deleted || listed.IsRegistry || len(here) == 0 {
			continue
		}
		here = slices.DeleteFunc(here, isExcluded)
		for i, p := range listed.Partitions {
			c := &comparison{listed: listed, index: kafka.PartitionIndex(i), local: here}
			if p.From == p.To {
				continue
			}
			why := h.keepReaching(c, marks)
			if why == nil {
				why = h.keepWithHistory(c, marks)
			}
			if why != nil {
				notes = append(notes, archivecall.PartitionError{Topic: listed.Name, Partition: c.index, Error: *why})
			} else if !h.isProven(point, c, marks) {
				unproven = append(unproven, c)
			}
		}
	}
	return append(notes, h.differing(ctx, point.Archive, unproven)...)
}

// keepReaching removes from `c.local` the topics that end before the partition's end offset in the restore point.
// If no topic remains, it returns an error that names the missing offsets.
func (h localTopics) keepReaching(c *comparison, marks map[kafka.TopicIDPartition]archive.LeaderOffsets) *objects.Error {
	p := c.listed.Partition(c.index)
	highest, cause, why := p.From, archivecall.Incomplete, ""
	if len(c.local) == 0 {
		why = ", because it has archive.enable=false here"
	}
	c.local = slices.DeleteFunc(slices.Clone(c.local), func(t *meta.Topic) bool {
		end := h.endOf(t, c.index)
		if t.ID == kafka.TopicID(c.listed.ID) {
			mark, told := marks[kafka.TopicIDPartition{TopicID: t.ID, Partition: c.index}]
			if end = mark.High; int(c.index) < len(t.Partitions) && (!told || end == kafka.NoOffset) {
				cause, why = archivecall.Retriable, " at most; no leader here has told its end"
			}
		}
		highest = max(highest, end)
		return end < p.To
	})
	if len(c.local) > 0 {
		return nil
	}
	return objects.Errorf(cause, "offsets %d to %d%s", highest, p.To-1, why)
}

// isProven reports whether the partition is known to match the restore point without reading the store. That is so
// if the cluster has restored or attached this point, or has uploaded the partition from the log that it still has.
func (h localTopics) isProven(point *archivestore.ChosenPoint, c *comparison, marks map[kafka.TopicIDPartition]archive.LeaderOffsets) bool {
	isOfPoint := func(r *meta.Restore) bool { return r.All && r.Archive == point.Archive.ID && r.Point == point.ID }
	return slices.ContainsFunc(c.local, func(t *meta.Topic) bool {
		if t.ID != kafka.TopicID(c.listed.ID) {
			return t.Mirror.Phase == meta.Promoted && slices.ContainsFunc(h.image.Restores(), isOfPoint)
		}
		id := kafka.TopicIDPartition{TopicID: t.ID, Partition: c.index}
		if h.image.Tier(id).IsAttached() { // keepWithHistory has compared the manifests.
			return true
		}
		m := h.image.Manifest(id)
		return m != nil && marks[id].Matches && marks[id].Version == m.Version &&
			archive.ObjectOf(m) == c.listed.Partition(c.index).Manifest
	})
}

// endOf returns the offset up to which the mirrored or restored topic `t` has its source's records in one
// partition.
func (h localTopics) endOf(t *meta.Topic, index kafka.PartitionIndex) kafka.Offset {
	if progress, told := h.progress[kafka.TopicIDPartition{TopicID: t.ID, Partition: index}]; told {
		return progress.End
	}
	return t.Mirror.End(index)
}
