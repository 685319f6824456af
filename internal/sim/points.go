package sim

import (
	"maps"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
)

// These are the names of the event counters for the controller's backup work.
const (
	claimed       = "archive claimed"
	pointsStored  = "points stored"
	pointsExpired = "points expired"
)

// runController runs one round of the controller's backup work: claiming the archive, or creating and expiring
// restore points. It also issues the operator's restore commands.
func (x *archiveFeature) runController(e *coroutine) {
	w, n := x.w, e.n
	switch a := n.quorum.Image().Archive(); {
	case !n.quorum.Decides() || w.load.topic.IsZero():
	case !a.IsOwned() || !w.healing && w.chance(60):
		x.claim(e, a)
	default:
		next := w.now + x.interval
		x.makePoint(e)
		x.expire(e)
		x.orderRestore(e)
		e.sleep(max(0, next-w.now))
	}
}

// claim makes this cluster the owner of the archive, as `archive init` or `archive claim` does.
func (x *archiveFeature) claim(e *coroutine, had *meta.Archive) {
	w, store := x.w, x.archiveFor(e)
	take := controller.TakeArchive{Random: archive.Random(w.r.Uint64()), At: stampOf(w.moment())}
	if had != nil {
		take.Replaces = controller.ClaimOf(had)
	} else if store.Begin(w.context, theCluster, 1) != nil {
		return
	}
	roll, err := store.Inventory(w.context)
	take.Claim = controller.Claim{Archive: archiveID, Generation: max(roll.Generation(), take.Replaces.Generation) + 1}
	if err == nil && store.PutOwnership(w.context, archive.KindClaim, take.Generation, take.Random, theCluster) == nil &&
		e.submit(take) == nil {
		w.count(claimed)
	}
}

// owns lists the restore points and claims in the object store, and reports whether this cluster owns the archive.
// If the listing shows that it does not, which a failed claim of this cluster can also cause, the cluster gives up
// the archive.
func (x *archiveFeature) owns(e *coroutine) (roll archive.Inventory, ok bool) {
	roll, err := x.archiveFor(e).Inventory(x.w.context)
	image := e.n.quorum.Image()
	if err != nil || !image.Archive().IsOwned() || !e.n.quorum.Decides() {
		return roll, false
	}
	ownership := roll.Ownership(image)
	if ownership != meta.Owner && e.submit(controller.ReleaseArchive{Claim: controller.ClaimOf(image.Archive()), Why: ownership}) == nil {
		x.w.count("archive given up")
	}
	return roll, ownership == meta.Owner
}

// pointDraft is a restore point under construction.
type pointDraft struct {
	x *archiveFeature
	e *coroutine
	// open holds the partitions that the restore point still waits for. settled holds those that are complete or
	// never will be.
	open    map[kafka.TopicIDPartition]*archive.Coverage
	settled map[kafka.TopicIDPartition]archive.Partition
}

type marks map[kafka.TopicIDPartition]archive.LeaderOffsets

// queryLeaders sends the partition leaders the offsets that the restore point needs, and returns the log positions
// reported by those that are still leaders afterwards.
func (d *pointDraft) queryLeaders() marks {
	image, all := d.e.n.quorum.Image(), marks{}
	for _, n := range d.x.w.nodes {
		wants := map[kafka.TopicIDPartition]archive.UploadTarget{}
		for id, c := range d.open {
			if p, ok := image.Partition(id); ok && p.Leader == n.id {
				wants[id] = c.Target()
			}
		}
		if len(wants) > 0 {
			got, _ := call(d.e, n, func() marks { return n.mark(wants) }) // A leader that does not respond contributes nothing.
			maps.Copy(all, got)
		}
	}
	if d.e.submit(controller.Confirm()) != nil {
		return nil
	}
	maps.DeleteFunc(all, func(id kafka.TopicIDPartition, mark archive.LeaderOffsets) bool {
		p, exists := d.e.n.quorum.Image().Partition(id)
		return !exists || p.LeaderEpoch != mark.Epoch
	})
	return all
}

func (n *node) mark(wants map[kafka.TopicIDPartition]archive.UploadTarget) marks {
	image, all := n.quorum.Image(), marks{}
	for _, r := range n.order {
		want, isAsked := wants[r.id]
		if l, leads := r.logOf(image); leads && isAsked {
			mark := archive.LeaderOffsets{Epoch: l.Epoch, Start: l.Start, High: l.High, Matches: l.Matches}
			if m := image.Manifest(r.id); m != nil {
				mark.Version = m.Version
			}
			r.want, all[r.id] = archive.UploadTarget{Start: max(r.want.Start, want.Start), End: max(r.want.End, want.End)}, mark
		}
	}
	return all
}

// await records each partition's high watermark, and waits for the first manifest that covers it. After one backup
// interval it settles for incomplete partitions.
func (d *pointDraft) await() {
	w := d.x.w
	for until := w.now + d.x.interval; len(d.open) > 0; d.e.sleep(uploadEvery) {
		for id, mark := range d.queryLeaders() {
			if d.open[id].End == nil && mark.High != kafka.NoOffset {
				d.open[id].End = &mark
			}
		}
		image := d.e.n.quorum.Image()
		maps.DeleteFunc(d.open, func(id kafka.TopicIDPartition, c *archive.Coverage) bool {
			state, exists := image.Partition(id)
			if !exists || isExcluded(image.TopicByID(id.TopicID)) {
				return true
			}
			part, isFinal := c.Evaluate(image.Manifest(id), state.Forced.LostAt())
			if isFinal = isFinal || part.Lacks == "" || w.now >= until; isFinal {
				d.settled[id] = part
			}
			return isFinal
		})
	}
}

func isExcluded(t *meta.Topic) bool { return t.Configs[config.ArchiveEnableKey] == "false" }

// point builds the restore point from the topics that exist in both metadata images, `first` and `last`.
func (d *pointDraft) point(first, last *meta.Image) *archive.Point {
	p := &archive.Point{}
	for _, t := range first.Topics() {
		if isOfBrokers(t.Name) || last.TopicByID(t.ID) == nil {
			continue
		}
		topic := archive.Topic{ID: archive.TopicID(t.ID), Name: t.PlainName(), Deleted: t.Deleted != nil}
		for _, state := range t.Partitions {
			part, is := d.settled[idOf(state)]
			// Record the manifest even for an excluded topic, because the deletion of old objects relies on it.
			if m := last.Manifest(idOf(state)); !is && m != nil {
				part = archive.Partition{Version: m.Version, Manifest: archive.ObjectOf(m)}
			}
			topic.Partitions, topic.Excluded = append(topic.Partitions, part), topic.Excluded || !is
		}
		p.Body.Topics = append(p.Body.Topics, topic)
	}
	return p
}

// makePoint creates a restore point. It collects the log start offsets and then the end offsets, waits for the
// uploads, records the point in the metadata, and writes it to the object store.
func (x *archiveFeature) makePoint(e *coroutine) {
	w, first := x.w, e.n.quorum.Image()
	a, began := first.Archive(), w.now
	d := &pointDraft{x, e, map[kafka.TopicIDPartition]*archive.Coverage{}, map[kafka.TopicIDPartition]archive.Partition{}}
	for _, p := range partitionsOf(first) {
		if !isOfBrokers(first.TopicByID(p.TopicID).Name) {
			d.open[idOf(p)] = &archive.Coverage{Before: first.Manifest(idOf(p))}
		}
	}
	for id, mark := range d.queryLeaders() {
		d.open[id].Start = mark.Start
	}
	owed := x.check.required(began)
	d.await()
	point := d.point(first, e.n.quorum.Image())
	noted := controller.NotePoint{Claim: controller.ClaimOf(a), Point: meta.Point{Began: stampOf(epochOfWorld.Add(began)),
		ID: meta.PointID{Generation: a.Generation, Number: a.NextPoint, Random: archive.Random(w.r.Uint64())}}}
	if _, ok := x.owns(e); !ok || e.submit(noted) != nil {
		return
	}
	x.check.checkPoint(noted.Point.ID, point, owed)
	if x.archiveFor(e).PutPoint(w.context, noted.Point.ID, point) != nil {
		return
	}
	noted.Point.Stored = stampOf(w.moment())
	if _, ok := x.owns(e); ok && e.submit(noted) == nil {
		w.count(pointsStored)
		rests := meta.Walk{Of: meta.ReadBack, Stage: meta.WalkIdle}
		// Mark the point as verified. If this fails, the next point allows older points to expire.
		_ = e.submit(controller.NoteWalk{Claim: noted.Claim, Walk: rests, Read: noted.Point.ID})
	}
}

// expire advances the expiry horizon, deletes the restore points below it, and deletes the objects of topics that
// no remaining point contains.
func (x *archiveFeature) expire(e *coroutine) {
	w, n := x.w, e.n
	roll, ok := x.owns(e)
	if !ok {
		return
	}
	image, now := n.quorum.Image(), stampOf(w.moment())
	claim, horizon := controller.ClaimOf(image.Archive()), controller.Horizon(image, n.settings.at(n, image), now)
	if horizon > image.Archive().Horizon && e.submit(controller.ExpirePoints{Claim: claim, Horizon: horizon, At: now}) == nil {
		w.count(pointsExpired)
	}
	if s := x.sweeper(e); s != nil && s.Points(w.context, roll) == nil && w.undeleter != nil {
		x.retire(e, s)
	}
}

func (x *archiveFeature) retire(e *coroutine, s *archivestore.Sweep) {
	w, command := x.w, controller.RetireTopics{Claim: controller.ClaimOf(s.Of)}
	found, _ := s.Topics(w.context) // If the listing fails, the next round tries again.
	command.Found = slices.DeleteFunc(found, func(id kafka.TopicID) bool { return e.n.quorum.Image().TopicByID(id) != nil })
	for t := range e.n.quorum.Image().Retired() {
		if t.Since > s.Of.Horizon {
			continue
		}
		ids, err := s.Partitions(w.context, t.ID)
		if err == nil && !slices.ContainsFunc(ids, func(id kafka.TopicIDPartition) bool { return s.Retired(w.context, id) != nil }) {
			command.Emptied = append(command.Emptied, t.ID)
		}
	}
	if len(command.Found)+len(command.Emptied) > 0 && e.submit(command) == nil {
		w.result.Faults["topics emptied"] += len(command.Emptied)
	}
}
