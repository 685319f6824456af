package archivesvc

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

// answerGrace is how long a new owner lets no restore point with tiered partitions expire, whatever
// archive.history.ms says. A former owner that is alive answers the claim within about two minutes; see answerClaim.
const answerGrace = 10 * time.Minute

// keepWithHistory stops counting the local tiered topic as a copy of the backed-up topic if this cluster lacks evicted
// records that the restore point has. If `c.local` has no other copy, the returned error says what is lacking.
func (h localTopics) keepWithHistory(c *comparison, marks map[kafka.TopicIDPartition]archive.LeaderOffsets) *objects.Error {
	id := kafka.TopicIDPartition{TopicID: kafka.TopicID(c.listed.ID), Partition: c.index}
	why := lackedHistory(h.image, id, c.listed.Partition(c.index), marks[id].Start)
	if why == nil {
		return nil
	}
	if c.local = slices.DeleteFunc(c.local, func(t *meta.Topic) bool { return t.ID == id.TopicID }); len(c.local) > 0 {
		return nil
	}
	return why
}

// lackedHistory compares a partition whose log start offset is `start` with its state `p` in a restore point. Equal
// offsets are not enough, because the owner may have replaced a damaged chunk that an older manifest lists.
func lackedHistory(image *meta.Image, id kafka.TopicIDPartition, p archive.Partition, start kafka.Offset) *objects.Error {
	t, m := image.Tier(id), image.EvictedManifest(id)
	wasDeleted := t != nil && !t.IsAttached() && start <= t.Start
	switch {
	case !p.Tiered && !t.IsAttached():
	case start > p.From && !wasDeleted:
		return objects.Errorf(archivecall.Incomplete, "offsets %d to %d", p.From, min(start, p.To)-1)
	case t.IsAttached() && archive.ObjectOf(m) != p.Manifest, m != nil && m.Version < p.Version:
		return objects.Errorf(archivecall.Incomplete, "perhaps evicted records, which this cluster reads through another manifest")
	}
	return nil
}

// unreadableManifests lists the partitions whose evicted records a claim cannot find. `err` is nil if there are none.
type unreadableManifests struct {
	partitions []archivecall.PartitionError
	err        error
}

// checkCarried counts the manifests that a claim carries into its generation, and reads them from the store.
func checkCarried(ctx context.Context, a archivestore.Archive, image *meta.Image) (int, unreadableManifests) {
	all := map[kafka.TopicIDPartition]archive.Object{}
	for t := range image.Tiers() {
		if m := image.EvictedManifest(t.ID); m != nil {
			all[t.ID] = archive.ObjectOf(m)
		}
	}
	damaged, err := a.CheckManifests(ctx, all)
	u := unreadableManifests{err: err}
	for id, why := range damaged {
		u.partitions = append(u.partitions, PartitionError(image, id, objects.ErrorOf(why)))
	}
	if u.partitions = sortErrors(u.partitions)[:min(len(damaged), archivecall.ItemsMax)]; len(damaged) > 0 {
		first := u.partitions[0]
		u.err = refuse("the evicted records of %s cannot be found, such as %.300s-%d: %s. Put the manifests back, or "+
			"restore those topics from the newest point. With --force, the brokers treat the manifests as damaged",
			units.Plural(len(damaged), "partition"), first.Topic, first.Partition, first.Text)
	}
	return len(all), u
}

func graceEnd(a *meta.Archive) kafka.Timestamp {
	return a.Since + kafka.Timestamp(answerGrace.Milliseconds())
}

// awaitsAnswer reports whether the first expiry after a claim must wait, because a former owner may still need the
// objects of its tiered partitions. An unreadable restore point counts as having such partitions.
func awaitsAnswer(ctx context.Context, l deletePermit, now kafka.Timestamp) bool {
	if now >= graceEnd(l.Of) {
		return false
	}
	next := l.Of.Generation
	for _, id := range slices.Backward(l.inventory.Points) {
		if id.Generation >= next { // Only the last point of each earlier generation is read.
			continue
		}
		next = id.Generation
		point, err := l.Archive.Point(ctx, id)
		if err != nil || slices.ContainsFunc(point.Body.Topics, func(t archive.Topic) bool { return t.IsTiered() }) {
			return true
		}
	}
	return false
}

// defendsArchive reports whether the cluster has evicted records into its own archive, and so must keep other clusters
// from deleting there. A recovered cluster does not, because it may be a drill.
func defendsArchive(image *meta.Image) bool {
	if a := image.Archive(); a == nil || a.Ownership == meta.Recovered {
		return false
	}
	for t := range image.Tiers() {
		if t.MayHaveEvicted() && !t.IsAttached() {
			return true
		}
	}
	return false
}

// answerClaim stores a conflict in the generation of any later claim, which stops the deletions of the claiming
// cluster. A claim is answered only when it is older than the submission of a command can be, because this cluster
// also stores its own claim before its metadata has the claim.
func (w *tierWatcher) answerClaim(ctx context.Context) error {
	of := w.s.o.Quorum.Image().Archive()
	a, err := w.s.o.Stores.Archive("", of.ID)
	if err != nil {
		return err
	}
	listedAt := w.s.now()
	roll, err := a.Inventory(ctx)
	if err != nil {
		return err
	}
	image, err := w.s.current(ctx)
	if err != nil {
		return err
	}
	later := roll.Generation()
	switch of = image.Archive(); {
	case of.ID != a.ID || later <= of.Generation || roll.HasConflict() || !defendsArchive(image):
		w.rival = 0
		return nil
	case later != w.rival:
		w.rival, w.rivalSeenAt = later, w.s.now()
		return nil
	case listedAt.Sub(w.rivalSeenAt) < handleTimeout:
		return nil
	}
	w.s.o.Log.Error("another cluster has claimed the archive that has this cluster's evicted records, so this cluster stores a "+
		"conflict, and nobody deletes; stop the other cluster, and run `holdfast archive claim` here", "archive", a.ID, "generation", later)
	return a.PutOwnership(ctx, archive.KindConflict, later, archive.Random(w.s.o.Env.Rand.Uint64()), image.ClusterID())
}
