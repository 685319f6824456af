package mirrorsvc

import (
	"context"
	"maps"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
)

// findUnseen notes the source's topics that a standby would have copied, but had not seen before its forced promotion. Their
// records are only at the source. The search ends when all topics of the link have failed back.
func (k *linkController) findUnseen(ctx context.Context, from Source, l meta.Link, cluster mirrorsource.Cluster) error {
	counts, err := unseenTopics(k.s.o.Quorum.Image(), l, cluster)
	if err != nil {
		return err
	}
	var names []string
	if len(counts) > 0 {
		if names, err = k.withRecords(ctx, from, counts); err != nil {
			return err
		}
	}
	k.updateStatus(func(w *mirrorcall.ControllerStatus) {
		w.Unseen, w.UnseenCount = names[:min(len(names), mirrorcall.NotesMax)], len(names)
	})
	return nil
}

// unseenTopics returns the partition counts of the source's topics that match the link's former pattern, and have no mirror.
func unseenTopics(image *meta.Image, l meta.Link, cluster mirrorsource.Cluster) (map[string]int, error) {
	if l.FormerPattern == "" {
		return nil, nil
	}
	pattern, err := mirrorcall.ParsePattern(l.FormerPattern)
	if err != nil {
		return nil, err
	}
	counts, open, closed := map[string]int{}, 0, 0
	for name, t := range cluster.Topics {
		if pattern.Matches(name, t) {
			counts[name] = len(t.Partitions)
		}
	}
	for t := range image.TopicsOf(l.Name) {
		if t.Deleted == nil || !t.Mirror.IsCopying() {
			delete(counts, t.PlainName())
		}
		if failbackStateOf(t).Phase == mirrorcall.FailedBack {
			closed++
		} else if t.Deleted == nil {
			open++
		}
	}
	if closed > 0 && open == 0 {
		return nil, nil
	}
	return counts, nil
}

// withRecords returns the sorted names of those source topics that are not known to be empty.
func (k *linkController) withRecords(ctx context.Context, from Source, counts map[string]int) ([]string, error) {
	ctx, cancel := k.s.withTimeout(ctx)
	defer cancel()
	starts, err := from.Offsets(ctx, mirrorsource.Start, counts)
	if err != nil {
		return nil, err
	}
	ends, err := from.Offsets(ctx, mirrorsource.End, counts)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(counts)), func(name string) bool {
		return counts[name] > 0 && slices.Equal(starts[name], ends[name]) && slices.Min(ends[name]) >= 0
	}), nil
}
