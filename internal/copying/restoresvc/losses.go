package restoresvc

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

const (
	// lossWarningsMax is how many losses get a warning of their own in a restore plan.
	lossWarningsMax = 10
	// lossSearchLimit is the time limit for finding the restore points from before all those losses.
	lossSearchLimit = 5 * time.Second
)

// warnOfLosses warns, in a dry run, of planned partitions that have lost records which an earlier restore point may
// still have. After a loss the backup follows the log, so later points are complete and yet lack those records.
func (p *restorePlanner) warnOfLosses(ctx context.Context) {
	if !p.call.DryRun {
		return
	}
	ctx, cancel := clock.Within(ctx, p.s.o.Clock, lossSearchLimit)
	defer cancel()
	topics, warned := p.point.ByID(), 0
	for _, planned := range p.topics {
		t := topics[planned.SourceID]
		for i := range t.Partitions {
			id := kafka.TopicIDPartition{TopicID: planned.SourceID, Partition: kafka.PartitionIndex(i)}
			for version := p.versionAfterLoss(t, id); version > 0; {
				earlier, err := p.point.BeforeVersion(ctx, id, version)
				if err == nil && earlier.From == earlier.To && earlier.Break == 0 {
					break
				}
				if err != nil || warned == lossWarningsMax {
					p.warn("%s-%d, and perhaps other partitions, lost records before this point was made, and an earlier point may have "+
						"them; `holdfast loss list` shows when, and --time chooses a point from before", t.Name, i)
					return
				}
				if version = min(earlier.Break, version-1); earlier.From < earlier.To {
					warned++
					p.warn("%s-%d lost records before this point was made, so this restore may lack them. The earlier point %s of %s "+
						"has offsets %d to %d as they were before the loss; to take that one, use --point %[3]s", t.Name, i,
						earlier.Point.Point, timeText(earlier.Point.Began), earlier.From, earlier.To-1)
				}
			}
		}
	}
}

// versionAfterLoss returns the first manifest version of a partition that lacks the records of its last loss before
// the chosen restore point, or 0 if no such loss is known.
func (p *restorePlanner) versionAfterLoss(t *archive.Topic, id kafka.TopicIDPartition) int64 {
	part, m := t.Partition(id.Partition), p.image.Manifest(id)
	version := part.Break
	if a := p.image.Archive(); m == nil || a == nil || a.ID != p.Archive {
		return version
	}
	if m.Break <= part.Version { // The restore points of earlier releases do not record the break.
		version = max(version, m.Break)
	}
	// Records that an operator has given up in the middle of the log stay in the backup until the next full upload.
	isGivenUp := func(x *meta.Incident) bool {
		return x.Cause == meta.RecordsDeclaredLost && x.At <= m.WholeAt && slices.ContainsFunc(x.Ranges, func(r meta.Range) bool {
			return r.Topic == t.Name && r.Partition == id.Partition
		})
	}
	if m.Whole <= part.Version && slices.ContainsFunc(p.image.Losses(), isGivenUp) {
		version = max(version, m.Whole)
	}
	return version
}
