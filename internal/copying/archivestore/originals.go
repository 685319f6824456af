package archivestore

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"holdfast/internal/copying/archive"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// HidingCopies reports which of `topics` hide a more complete original. Such a topic is a partial copy or a mirror
// whose original is not a live topic in this restore point, while this point or an earlier one may have more of the
// original's records, in the original itself or in another mirror of it. If the search times out, a copy whose
// original has objects in the store counts as hiding.
func (c *ChosenPoint) HidingCopies(ctx context.Context, now clock.Clock, topics []*archive.Topic) (map[archive.TopicID]bool, error) {
	hiding, all := map[archive.TopicID]bool{}, c.ByID()
	// judge records the result for each copy that this restore point settles, and returns the copies that are still
	// undecided.
	judge := func(copies []*archive.Topic, point map[kafka.TopicID]*archive.Topic) []*archive.Topic {
		mirrors := mirrorsBySource(point)
		return slices.DeleteFunc(copies, func(t *archive.Topic) bool {
			original := point[originalOf(t)]
			if original == nil || original.Excluded {
				hiding[t.ID] = slices.ContainsFunc(mirrors[originalOf(t)], func(m *archive.Topic) bool {
					return m.ID != t.ID && endsBefore(t, m)
				})
				return hiding[t.ID]
			}
			hiding[t.ID] = t.IsPartial() || endsBefore(t, original)
			return true
		})
	}
	open := judge(slices.DeleteFunc(slices.Clone(topics), func(t *archive.Topic) bool {
		original := all[originalOf(t)]
		return originalOf(t).IsZero() || original != nil && !original.Deleted
	}), all)
	if len(open) == 0 {
		return hiding, nil
	}
	stored, err := c.Archive.Topics(ctx)
	if err != nil {
		return nil, fmt.Errorf("look for the original of topic %s: %w", open[0].Name, err)
	}
	// If the store has no topics beyond those in this restore point, mirrors need no search, which covers most
	// standby clusters. Partial copies are still searched: a copy of an empty copy may hide the original of both.
	if !slices.ContainsFunc(stored, func(id kafka.TopicID) bool { return all[id] == nil }) {
		open = slices.DeleteFunc(open, func(t *archive.Topic) bool { return !t.IsPartial() })
	}
	roll, err := c.Archive.Inventory(ctx)
	if err != nil {
		return nil, fmt.Errorf("look for the originals of copies: %w", err)
	}
	began := now.Now()
	for _, id := range slices.Backward(roll.Points) {
		if len(open) == 0 || id.Compare(c.ID) >= 0 {
			continue
		}
		earlier, err := c.Archive.Point(ctx, id)
		switch {
		case objects.CauseOf(err) == objects.Missing: // The point has just expired.
		case IsDamage(err): // Nothing can be restored from a damaged point.
		case err != nil:
			return nil, fmt.Errorf("look for the original of topic %s in point %s: %w", open[0].Name, id, err)
		default:
			open = judge(open, earlier.ByID())
		}
		if now.Since(began) > searchLimit {
			for _, t := range open {
				hiding[t.ID] = slices.Contains(stored, originalOf(t))
			}
			break
		}
	}
	return hiding, nil
}

// mirrorsBySource groups the restorable mirror topics of a restore point by the id of their source topic.
func mirrorsBySource(point map[kafka.TopicID]*archive.Topic) map[kafka.TopicID][]*archive.Topic {
	mirrors := map[kafka.TopicID][]*archive.Topic{}
	for _, t := range point {
		if t.IsMirror() && !t.Excluded {
			mirrors[originalOf(t)] = append(mirrors[originalOf(t)], t)
		}
	}
	return mirrors
}

// originalOf returns the id of the topic that `t` is a partial copy or a mirror of, or zero if `t` is neither.
func originalOf(t *archive.Topic) kafka.TopicID { return kafka.TopicID(cmp.Or(t.PartOf, t.MirrorOf)) }

func endsBefore(mirror, original *archive.Topic) bool {
	for i, p := range original.Partitions {
		if p.From < p.To && mirror.Partition(kafka.PartitionIndex(i)).To < p.To {
			return true
		}
	}
	return false
}
