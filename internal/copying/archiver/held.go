package archiver

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// holdings are the topics that a cluster has in use. A name proves nothing: a client may have created an empty topic.
type holdings struct {
	s        *Service
	image    *meta.Image
	copies   map[kafka.TopicID][]*meta.Topic // by the id of their source
	progress map[kafka.TopicIDPartition]mirrorcall.Progress
}

func (s *Service) holdingsOf(ctx context.Context, image *meta.Image) holdings {
	h := holdings{s: s, image: image, copies: map[kafka.TopicID][]*meta.Topic{}, progress: map[kafka.TopicIDPartition]mirrorcall.Progress{}}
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

// lackedTopics are the names of those in the point whose records a claim would let expire.
func (s *Service) lackedTopics(ctx context.Context, point *archive.Chosen, image *meta.Image) (names []string, _ error) {
	h := s.holdingsOf(ctx, image)
	var copied []*catalog.Topic
	for i := range point.Body.Topics {
		switch t := &point.Body.Topics[i]; {
		case t.Deleted, t.Excluded, h.hasItself(t.ID):
		case t.IsBeingRestored() && h.hasAllOf(t.PartOf, t):
		case !h.hasAllOf(t.ID, t):
			names = append(names, t.Name)
		case !h.hasAllOf(cmp.Or(t.PartOf, t.MirrorOf), t):
			copied = append(copied, t)
		}
	}
	hiding, err := point.Hiding(ctx, s.o.Env.Clock, copied)
	for _, t := range copied {
		if hiding[t.ID] && !s.o.Faults.Plants(s.o.Faults.HalfCopyCounts) {
			names = append(names, t.Name)
		}
	}
	return names, err
}

// widenIncomplete gives each incomplete partition of a point the end that it has in the last earlier point in which it is complete,
// if that is higher. A partition without a leader has no records in its point, and an empty mirror would have all of it.
func widenIncomplete(ctx context.Context, a archive.Archive, point *catalog.Point, earlier []meta.PointID, image *meta.Image) error {
	isMirrored, open := map[kafka.TopicID]bool{}, map[kafka.TopicIDPartition]*catalog.Partition{}
	for t := range image.EachTopic() {
		if t.Mirror != nil && t.Mirror.Phase != meta.Promoted { // no other copy is judged by its ends
			isMirrored[t.Mirror.SourceID] = true
		}
	}
	for _, t := range point.Body.Topics {
		for i, p := range t.Partitions {
			if p.Lacks != "" && (isMirrored[kafka.TopicID(t.ID)] || isMirrored[kafka.TopicID(t.MirrorOf)]) {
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
			if then.From < then.To {
				p.From, p.To = min(p.From, then.From), max(p.To, then.To)
			}
			if then.Lacks == "" {
				delete(open, at)
			}
		}
	}
	return nil
}

func (h holdings) hasItself(id catalog.TopicID) bool {
	return h.image.Served().TopicByID(kafka.TopicID(id)) != nil
}

// hasAllOf reports whether the topic with an id is here, or a copy that stands for it. A mirror must reach the ends of listed.
func (h holdings) hasAllOf(id catalog.TopicID, listed *catalog.Topic) bool {
	if id == (catalog.TopicID{}) {
		return false
	}
	return h.hasItself(id) || slices.ContainsFunc(h.copies[kafka.TopicID(id)], func(t *meta.Topic) bool {
		if h.s.o.Faults.Plants(h.s.o.Faults.HalfCopyCounts) {
			return true
		}
		return !t.Mirror.LacksOfSource() && (t.Mirror.Phase == meta.Promoted || h.reaches(t, listed))
	})
}

// reaches judges a mirror that still copies, or that was promoted by force.
func (h holdings) reaches(t *meta.Topic, listed *catalog.Topic) bool {
	for i, p := range listed.Partitions {
		if p.From < p.To && h.endOf(t, kafka.PartitionIndex(i)) < p.To {
			return false
		}
	}
	return len(t.Mirror.Diverged) == 0
}

// behind names the first records of a point that no later point would have: after a restore to an earlier time, on older disks,
// or in a copy that is not backed up.
func (h holdings) behind(ctx context.Context, point *catalog.Point) (notes []archivecall.Note) {
	ends := h.s.ownEnds(ctx, h.image)
	for _, listed := range point.Body.Topics {
		copies := slices.Clone(h.copies[kafka.TopicID(listed.ID)])
		itself := h.image.Served().TopicByID(kafka.TopicID(listed.ID))
		if listed.Excluded || listed.Deleted || itself == nil && len(copies) == 0 {
			continue
		}
		copies = slices.DeleteFunc(copies, isExcluded)
		for i, p := range listed.Partitions {
			index, end, why := kafka.PartitionIndex(i), p.From, ""
			for _, t := range copies {
				end = max(end, h.endOf(t, index))
			}
			switch own, told := ends[kafka.TopicIDPartition{TopicID: kafka.TopicID(listed.ID), Partition: index}]; {
			case len(copies) == 0 && (itself == nil || isExcluded(itself)):
				why = ", because it has archive.enable=false here"
			case itself != nil && !told:
				why = " at most; no leader here has told its end"
			default:
				end = max(end, own)
			}
			if end < p.To && len(notes) < archivecall.NotesMax {
				text := objects.Errorf(archivecall.Incomplete, "offsets %d to %d%s", end, p.To-1, why)
				notes = append(notes, archivecall.Note{Topic: listed.Name, Partition: index, Error: *text})
			}
		}
	}
	return notes
}

// ownEnds are the high watermarks that the leaders tell.
func (s *Service) ownEnds(ctx context.Context, image *meta.Image) map[kafka.TopicIDPartition]kafka.Offset {
	ends := map[kafka.TopicIDPartition]kafka.Offset{}
	for id, mark := range (&making{s: s}).marks(ctx, s.backedUp(image)) {
		if mark.High != kafka.NoOffset {
			ends[id] = mark.High
		}
	}
	return ends
}

// endOf is how far a copy has the records of its source.
func (h holdings) endOf(t *meta.Topic, index kafka.PartitionIndex) kafka.Offset {
	if progress, told := h.progress[kafka.TopicIDPartition{TopicID: t.ID, Partition: index}]; told {
		return progress.End
	}
	return t.Mirror.End(index)
}
