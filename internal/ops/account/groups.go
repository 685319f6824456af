package account

import (
	"cmp"
	"context"
	"slices"

	"holdfast/internal/ops"
	"holdfast/internal/ops/lag"
)

// groupsMax is the maximum number of groups in one report.
const groupsMax = 1000

// fetchGroups returns one stage for each group that reads the topic. It has to query every group, because no API
// lists the groups of a topic.
func (s Source) fetchGroups(ctx context.Context, t topic) (stages []Stage) {
	rest := Stage{Kind: Groups}
	if !t.seesCluster {
		rest.noteUnknown("whether there are groups that this user may not see: %v", errNoPermission)
	}
	for piece := range s.lags().LagsInBatches(ctx, s.listGroups(ctx, &rest)) {
		gapErrs := map[string]error{}
		for _, gap := range s.lags().FindMissed(ctx, piece) {
			gapErrs[gap.Group] = gap.Err
		}
		for _, g := range piece {
			err := gapErrs[g.Group]
			if !g.IsNotFound() {
				err = cmp.Or(g.Err, err)
			}
			if stage, reads := groupStage(t.name, g, err); reads {
				stages = append(stages, stage)
			} else if err != nil {
				rest.noteUnknown("whether group %s reads this topic: %v", g.Group, err)
			}
		}
		if ctx.Err() != nil || len(stages) > groupsMax {
			stages = stages[:min(len(stages), groupsMax)]
			rest.noteUnknown("there was no time or no room for all groups; `holdfast group describe` shows each")
			break
		}
	}
	if len(rest.Unknown) > 0 {
		return append(stages, rest)
	}
	if len(stages) == 0 {
		rest.note("no group has an offset or a member in this topic")
		return []Stage{rest}
	}
	return stages
}

// listGroups returns the names of all groups, including groups of which only a record of missed offsets remains. It
// adds to `rest` the reasons why the list may be incomplete.
func (s Source) listGroups(ctx context.Context, rest *Stage) []string {
	listed, coverage, listErr := s.lags().ListNames(ctx, ops.TimeoutOverhead)
	for _, x := range coverage.Silent {
		rest.noteUnknown("the groups of broker %d: %v", x.Broker, x.Err)
	}
	withGaps, gapsErr := s.lags().WithMissed(ctx)
	if err := cmp.Or(listErr, coverage.Doubt(), gapsErr); err != nil {
		rest.noteUnknown("not all groups were listed: %v", err)
	}
	return slices.Compact(slices.Sorted(slices.Values(append(lag.Names(listed), withGaps...))))
}

// groupStage builds the stage for one group. It returns false if the group is not known to read the topic. The
// parameter gapsErr is the error, if any, from fetching the offsets that the group has missed.
func groupStage(topic string, g lag.Group, gapsErr error) (Stage, bool) {
	positions := slices.DeleteFunc(slices.Clone(g.Offsets), func(p lag.PartitionLag) bool { return p.Topic != topic })
	if g.IsShare() {
		return shareStage(g.Group, positions), len(positions) > 0
	}
	gaps := queryResult[lag.Missed]{err: gapsErr}
	if i := slices.IndexFunc(g.Missed, func(m lag.Missed) bool { return m.Topic == topic }); i >= 0 {
		gaps.value = g.Missed[i]
	}
	return consumerStage(g.Group, positions, gaps), len(positions) > 0 || gaps.value.Offsets > 0
}

const silentLeader = "its leader has not answered"

func consumerStage(group string, positions []lag.PartitionLag, gaps queryResult[lag.Missed]) Stage {
	s := Stage{Kind: ConsumerGroup, Name: group}
	read, missed, waiting := sum{}, sum{known: gaps.value.Offsets}, sum{}
	if gaps.err != nil {
		read.mayBeLess, missed.isPartial = true, true
		s.noteUnknown("its gaps: %v", gaps.err)
	}
	if len(positions) == 0 {
		read, waiting = unanswered, unanswered
		s.note("it has no offset in this topic any more")
	}
	for _, p := range positions {
		switch {
		case p.Error != "" || !hasExtent(p):
			read.isPartial, missed.isPartial, waiting.isPartial = true, true, true
			s.noteUnknown("partition %d: %s", p.Partition, cmp.Or(p.Error, silentLeader))
		case p.Committed > p.End:
			read.isPartial, waiting.isPartial = true, true
			s.noteUnknown("partition %d ends at %d, and the group has committed %d", p.Partition, p.End, p.Committed)
		case p.Committed >= 0:
			read.known += outsideGaps(span{0, p.Committed}, p.Partition, gaps.value)
			// Count offsets that were deleted so recently that the coordinator has not yet recorded them as missed.
			missed.known += outsideGaps(span{p.Committed, p.Start}, p.Partition, gaps.value)
			waiting.known += span{max(p.Committed, p.Start), p.End}.size()
		case p.Lag > 0: // The coordinator lets the group begin at the log start of this added partition.
			waiting.known += p.Lag
		case p.End > p.Start:
			waiting.known, waiting.mayBeLess = waiting.known+p.End-p.Start, true
			s.note("it has committed nothing in partition %d, and may begin after the records there", p.Partition)
		}
	}
	read.known = max(0, read.known-gaps.value.Unlisted())
	skipped := sum{}
	for _, gap := range gaps.value.Gaps {
		if gap.Skipped != nil {
			skipped.known, read.mayBeLess = skipped.known+gap.Skipped.Last+1-gap.Skipped.First, true
		}
	}
	s.add(Read, read, Offsets, "below the group's commits, minus missed records; includes any that it skipped when it began")
	s.addIfAny(PossiblySkipped, skipped, Offsets, "counted as read, but the group may have jumped over them after a gap")
	s.add(Missed, missed, Offsets, "gone before the group committed them; accepted gaps are left out")
	s.add(Waiting, waiting, Offsets, "still stored, and not yet committed by the group")
	return s
}

func outsideGaps(offsets span, partition int32, m lag.Missed) int64 {
	n := offsets.size()
	for _, gap := range m.Gaps {
		if gap.Partition == partition {
			n -= offsets.shared(span{gap.First, gap.Last + 1})
		}
	}
	return max(0, n)
}

func shareStage(group string, positions []lag.PartitionLag) Stage {
	s := Stage{Kind: ShareGroup, Name: group}
	var all lag.ShareStats
	for _, p := range positions {
		switch q := p.Queue; {
		case q.IsKnown():
			all.Add(q)
		case q != nil || !hasExtent(p):
			s.noteUnknown("partition %d: %s", p.Partition, cmp.Or(p.Error, silentLeader))
		case p.End > p.Start:
			all.Waiting, all.WaitingAtMost = all.Waiting+p.End-p.Start, true
			s.note("it has not begun in partition %d", p.Partition)
		}
	}
	isPartial := len(s.Unknown) > 0
	s.add(Read, sum{known: all.Accepted, isPartial: isPartial}, Records, "accepted by its workers")
	s.addIfAny(DeadLetters, sum{known: all.DeadLetters, isPartial: isPartial}, Records, "failed, and written to its dead letter topic")
	s.addIfAny(Failed, sum{known: all.GivenUp, isPartial: isPartial}, Records, "given up without a dead letter")
	s.add(Missed, sum{all.Expired, isPartial, all.ExpiredAtMost}, Records, "deleted before they were finished")
	s.add(Waiting, sum{all.Waiting + all.InFlight + all.Archiving, isPartial, all.WaitingAtMost}, Records,
		"not finished, also those that a worker holds")
	s.noteCaveat("jobs from before the group began, and those that a seek has passed, are in none of these counts")
	return s
}
