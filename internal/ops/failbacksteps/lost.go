package failbacksteps

import (
	"cmp"
	"context"
	"slices"

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/protocol/kafka"
)

// lostOf returns the failed-back topics among `chosen` whose records the source no longer has. It checks the source
// directly, because the link may not have noticed the loss yet. Topics that could not be checked are recorded in
// the snapshot s.
func (w Failback) lostOf(ctx context.Context, s *failbackSnapshot, chosen []mirrorcall.Topic) (lost []string, _ error) {
	var parts []part
	counts := map[string]int{}
	for _, t := range chosen {
		there, gone := s.there.cluster.Find("", t.Name, t.SourceID)
		switch {
		case !hasFailedBack(t):
		case t.Failback.HasLoss(), failback.IsGone(gone):
			lost = append(lost, t.Name)
		case gone != nil:
			return nil, w.there().reworded(gone)
		default:
			counts[t.Name] = len(there.Partitions)
			for i := range t.Failback.Ends {
				parts = append(parts, part{t, kafka.PartitionIndex(i)})
			}
		}
	}
	if len(parts) == 0 {
		return lost, nil
	}
	ends, err := w.there().offsets(ctx, mirrorsource.End, counts)
	if err != nil {
		return nil, err
	}
	verdicts, failures := make([]failback.Verdict, len(parts)), make([]error, len(parts))
	fanout.Each(len(parts), partitionsAtOnce, func(i int) {
		x := parts[i]
		e, fetch := x.topic.Failback.Ends[x.index], w.there().fetcher(ctx, s.targetThere(x), readUncommitted)
		end := max(0, ends.Of(x.topic.Name, x.index))
		verdicts[i], failures[i] = failback.End{There: e.There, Last: e.Last, Sum: e.Sum}.Check(end, fetch)
	})
	for i, x := range parts {
		if verdicts[i] == failback.Lost {
			lost = append(lost, x.topic.Name)
		}
		if verdicts[i] == failback.Unknown && !slices.Contains(s.unchecked, x.topic.Name) {
			s.unchecked = append(s.unchecked, x.topic.Name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(lost))), cmp.Or(failures...)
}

// failbackEnds holds, by topic and in partition order, where the failed-back records end.
type failbackEnds map[string][]mirrorcall.FailbackEnd

func (all failbackEnds) add(topic string, e failback.End) {
	all[topic] = append(all[topic], mirrorcall.FailbackEnd{There: e.There, Here: e.Here, Last: e.Last, Sum: e.Sum})
}
