package archivesvc

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

var errNoSecondMember error = objects.Errorf(archivecall.Retriable, "a second broker or controller must find the backups in its own "+
	"store, and none is running. Start one, or remove the members that are gone for good with `holdfast cluster unregister`")

// settleWait returns how old a restore point must be before it is read back. A store that does not sync would answer
// from its memory, and could lose the objects after the brokers have evicted their records.
func settleWait(image *meta.Image, settings *config.Broker) time.Duration {
	if image.TierCount() == 0 {
		return 0
	}
	return settings.Archive.Settle
}

// mayReadBack reports whether a restore point is chosen for the read-back, and its reading may begin or continue.
func (c *checkerState) mayReadBack(ctx context.Context) (bool, error) {
	w, image := &c.readBack, c.image()
	p := image.Point(w.Point.Number)
	switch {
	case w.Stage == meta.WalkIdle:
		return false, nil
	case w.plan != nil || p == nil:
		return true, nil
	}
	if c.selectedAt.IsZero() { // An earlier controller has chosen the point.
		c.selectedAt = c.s.now()
	}
	age := c.s.now().Sub(c.selectedAt) // This lower bound holds even if the point was dated by a wrong clock.
	if p.Stored != 0 {
		age = max(age, time.Duration(c.s.clusterTime()-p.Stored)*time.Millisecond)
	}
	if age < settleWait(image, c.s.o.Broker.Settings()) && !c.s.o.Faults.Plants(c.s.o.Faults.ReadsUnsettled) {
		return false, nil
	}
	err := c.confirmStore(ctx, image)
	return err == nil, err
}

// otherMembers returns the brokers and controllers other than this process that have ever run.
func (c *checkerState) otherMembers(image *meta.Image) (live, fenced []kafka.BrokerID) {
	for _, b := range image.Brokers() {
		switch {
		case b.ID == c.s.o.Self || b.IsExpected():
		case b.Fenced:
			fenced = append(fenced, b.ID)
		default:
			live = append(live, b.ID)
		}
	}
	return live, fenced
}

// confirmStore returns an error unless a second member of the cluster finds the newest restore point in its own store.
// A controller with a stale mount would otherwise write its points there, and read everything back from there. A
// cluster with one member needs no confirmation.
func (c *checkerState) confirmStore(ctx context.Context, image *meta.Image) error {
	live, fenced := c.otherMembers(image)
	if len(live)+len(fenced) == 0 {
		return nil
	}
	newest, err := c.sentinelPoint(ctx, image, c.readBack.Point)
	if err != nil {
		return err
	}
	var failed error
	for range live {
		c.rounds++ // Begin with another member each time, so that one hanging member does not delay every point.
		to := live[c.rounds%len(live)]
		why := c.awaitReadBack(ctx, to, archivecall.Call{Kind: archivecall.ReadBack,
			Choice: archivecall.Choice{Archive: c.a.ID, Point: newest.String()}}).Error
		switch {
		case why == nil:
			return nil
		case why.Cause == objects.NoStore:
			failed = objects.Errorf(objects.NoStore, "no other broker finds point %s, which controller %d finds, so the controller may "+
				"have a stale mount or another store; the answer was: %s", newest, c.s.o.Self, why.Text)
		default:
			failed = cmp.Or(failed, fmt.Errorf("have broker %d find point %s: %w", to, newest, why))
		}
	}
	return cmp.Or(failed, errNoSecondMember)
}

// chooseReader returns the broker that gets the open task `i` in this round. The read-back of a tiered partition
// avoids the broker that has uploaded the next chunk, which is the leader unless another broker has declined the task.
func (c *checkerState) chooseReader(image *meta.Image, readers []kafka.BrokerID, w *walker, i int) kafka.BrokerID {
	j, to := &w.plan.open[i], readers[(i+c.rounds)%len(readers)]
	if w.Of != meta.ReadBack || image.Tier(j.ID) == nil {
		j.Tier.NeedsOther = false // The topic may have been deleted, or its tiering ended, since the last round.
		return to
	}
	uploader := j.declinedBy
	if p, _ := image.Partition(j.ID); uploader == kafka.NoBroker {
		uploader = p.Leader
	}
	live, fenced := c.otherMembers(image)
	isUploader := func(id kafka.BrokerID) bool { return id == uploader }
	others := slices.DeleteFunc(slices.Clone(readers), isUploader)
	if len(others) == 0 { // A dedicated controller reads for the only broker.
		others = slices.DeleteFunc(append(slices.Clone(live), c.s.o.Self), isUploader)
	}
	if len(others) > 0 {
		to = others[(i+c.rounds)%len(others)]
	}
	j.Tier.NeedsOther, j.Tier.Reader = len(live)+len(fenced) > 0, to
	return to
}

// plannedRaises holds what the controller is told about tiered partitions when a restore point has been read back.
type plannedRaises map[kafka.TopicIDPartition]plannedRaise

type plannedRaise struct {
	controller.VerifiedOffsets
	evictable kafka.Offset // evictable is the partition's meta.Tier.Evictable when the reading was planned.
}

// planRaises returns the tiered partitions for which reading back the restore point can raise Evictable or resume
// eviction. It omits the partitions that an earlier controller has begun to read, because that controller may have
// skipped objects. The next point covers them.
func (c *checkerState) planRaises(point *archive.Point, w meta.Walk) plannedRaises {
	image, settings, raises := c.image(), c.s.o.Broker.Settings(), plannedRaises{}
	if w.Of != meta.ReadBack || image.TierCount() == 0 {
		return nil
	}
	for topicID, t := range point.ByID() {
		for i, p := range t.Partitions {
			id := kafka.TopicIDPartition{TopicID: topicID, Partition: kafka.PartitionIndex(i)}
			if !p.MatchesLog || p.From == p.To || comparePartitions(id, w.Next) < 0 ||
				controller.RaiseBlocker(image, settings, id).Blocks() {
				continue
			}
			if tier := image.Tier(id); p.Version >= tier.Rewritten && (p.To > tier.Evictable || tier.Unread) {
				raises[id] = plannedRaise{controller.VerifiedOffsets{ID: id, Version: p.Version, From: p.From, To: p.To}, tier.Evictable}
			}
		}
	}
	return raises
}

// skipEvicted lets the read-back of a tiered partition without a baseline begin at Evictable, as after a claim. The
// objects below were read back before, and the scrub reads them again. Reading a history of months first would keep
// new records from being evicted.
func (s *pointReadPlan) skipEvicted(image *meta.Image) {
	for i := range s.waiting {
		j := &s.waiting[i]
		tier := image.Tier(j.ID)
		switch {
		case j.Baseline.Name != "" || !tier.MayHaveEvicted() || tier.IsAttached() || j.part.Version < tier.Rewritten:
		case tier.Unread:
			j.From = tier.UnreadFrom
		default:
			j.From = tier.Evictable
		}
	}
}

// raiseEvictable tells the controller which records of tiered partitions were read back with the restore point `id`.
// After a failure, those records are read again with the next point.
func (c *checkerState) raiseEvictable(ctx context.Context, id meta.PointID, raises plannedRaises) error {
	for some := range slices.Chunk(slices.SortedFunc(maps.Keys(raises), comparePartitions), controller.ArchiveStep) {
		command := controller.RaiseEvictable{Claim: c.claim, Point: id}
		for _, partition := range some {
			command.Partitions = append(command.Partitions, raises[partition].VerifiedOffsets)
		}
		if err := c.s.submit(ctx, command); err != nil {
			return fmt.Errorf("let the records of point %s be evicted: %w", id, err)
		}
	}
	return nil
}
