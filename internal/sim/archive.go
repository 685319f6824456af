package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
	"holdfast/internal/storage/permit"
)

// archived names the simulation feature in which the cluster takes continuous backups and restores a topic from a
// backup.
const archived = "archive"

// These are the names of the event counters for archive uploads and deletions.
const (
	uploadsOvertaken = "uploads overtaken"
	distrusted       = "manifests distrusted"
	excludedTopic    = "topic excluded"
	objectsSwept     = "objects swept"
)

var uploadCounts = [...]string{archive.Exclude: "manifests emptied", archive.Extend: "manifests extended",
	archive.Replace: "manifests renewed"}

const (
	archiveID   = "00000000000000a1"
	uploadEvery = 100 * time.Millisecond
	sweepEvery  = 2 * time.Second
)

// archiveFeature simulates the backup archive: the object store and the operator who configures backups. The
// pointer is nil in a simulation without backups.
type archiveFeature struct {
	w     *World
	store *faultyStore
	check *archiveCheck

	interval, history      time.Duration
	chunkBytes, pageChunks int
	restoreAt              time.Duration
}

func armArchive(w *World) {
	disk := vfs.NewMem(w.r.Uint64())
	if err := disk.MkdirAll("/backups"); err != nil {
		w.find("the store is not made: %v", err)
	}
	x := &archiveFeature{w: w, interval: w.between(200*time.Millisecond, 1500*time.Millisecond), history: w.upTo(time.Second),
		chunkBytes: 1024 << w.r.IntN(5), pageChunks: 2 + w.r.IntN(6), restoreAt: w.now + w.between(time.Second, 8*time.Second)}
	x.store = &faultyStore{w: w, directory: objects.Directory{FS: disk, Root: "/backups"}, listed: map[string][]objects.Entry{},
		slowest: w.between(time.Millisecond, 10*time.Millisecond), failsOneIn: []int{0, 200, 60}[w.r.IntN(3)]}
	x.check = newArchiveCheck(w, x.store.directory)
	w.archiving = x
	w.after(time.Second, x.operate)
}

// beginArchiving starts the broker's background backup work: uploading and restoring, deleting unneeded objects,
// and creating restore points.
func (n *node) beginArchiving() {
	buffers := archivestore.NewBuffers(1)
	when := func(f func(*archiveFeature, *coroutine)) func(*coroutine) {
		return func(e *coroutine) {
			if x := n.w.archiving; x != nil && !n.hang.blocks() {
				f(x, e)
			}
		}
	}
	n.repeatedly(2*uploadEvery, when(func(x *archiveFeature, e *coroutine) {
		for _, r := range slices.Clone(n.order) {
			x.upload(e, r, buffers)
			x.restore(e, r)
		}
	}))
	n.repeatedly(sweepEvery, when((*archiveFeature).sweep))
	n.repeatedly(2*uploadEvery, when((*archiveFeature).runController))
}

func (x *archiveFeature) archiveFor(e *coroutine) archivestore.Archive {
	return archivestore.Archive{Store: storeClient{x.store, e}, ID: archiveID}
}

// operate acts as the operator: it sets how long restore points are kept, and occasionally excludes the topic from
// backups for a short time.
func (x *archiveFeature) operate() {
	w := x.w
	w.after(w.upTo(time.Second), x.operate)
	alter := func(kind string, r meta.Resource, change controller.ConfigChange) {
		of := controller.ResourceChange{Resource: r, Changes: []controller.ConfigChange{change}}
		w.order(kind, controller.AlterConfigs{Resources: []controller.ResourceChange{of}})
	}
	switch t := w.check.newest.TopicByID(w.load.topic); {
	case t == nil:
	case t.Configs[config.ArchiveEnableKey] != "":
		alter("topic included", meta.TopicResource(t.Name),
			controller.ConfigChange{Key: config.ArchiveEnableKey, Op: controller.ConfigDelete})
	case w.healing:
	case w.check.newest.Config(meta.ClusterResource())[config.ArchiveHistoryKey] == "":
		alter("history set", meta.ClusterResource(),
			controller.ConfigChange{Key: config.ArchiveHistoryKey, Op: controller.ConfigSet,
				Value: new(fmt.Sprint(x.history.Milliseconds()))})
	case w.chance(40):
		alter(excludedTopic, meta.TopicResource(t.Name),
			controller.ConfigChange{Key: config.ArchiveEnableKey, Op: controller.ConfigSet, Value: new("false")})
	}
}

// logOf describes the leader's log relative to the partition's backup manifest in `image`, with any planted faults
// applied. ok is false if this replica has nothing to upload because, for example, it is not the leader.
func (r *replica) logOf(image *meta.Image) (l archive.LogState, ok bool) {
	state, exists := image.Partition(r.id)
	if !exists || !r.isOpen() || r.isInternal() || !image.Archive().IsOwned() {
		return l, false
	}
	m, planted := image.Manifest(r.id), r.n.w.plant
	if l, ok = archivestore.LogStateOf(r.p, state, m); planted.archiveAnyHistory && m != nil && m.State == meta.Following {
		l.Matches = true
	}
	if planted.markUnsure {
		l.High = r.p.Offsets().HighWatermark
	}
	if planted.upload.passStable {
		l.Stable = max(l.Stable, l.High)
	}
	if !planted.upload.duringUpload {
		l.Compaction = planted.upload.falsify(l.Compaction)
	}
	return l, ok
}

// upload runs the next backup upload of a partition leader and submits the resulting manifest to the controller.
func (x *archiveFeature) upload(e *coroutine, r *replica, buffers *archivestore.Buffers) {
	w, image := x.w, e.n.quorum.Image()
	l, leads := r.logOf(image)
	if !leads {
		return
	}
	a, m, want, now := image.Archive(), image.Manifest(r.id), r.want, stampOf(w.moment())
	if w.chance(10) { // Upload everything up to the LSO, as if a full chunk had accumulated.
		want.End = l.Stable
	}
	task := archive.NextTask(m, l, want, w.chance(2), now)
	if task.Action == archive.NoAction {
		return
	}
	if m != nil && m.State != meta.Excluded && !l.Matches && l.Start < m.End && !w.hasLost(r.id) {
		w.find("%s is uploaded anew, and has lost nothing of %+v", r, *m)
	}
	// Usually protect tombstones during the upload. Skipping this simulates a compaction round that was already
	// running.
	if task.Chunks = 1 + w.r.IntN(16); !w.chance(4) {
		defer r.p.PinTombstones()()
	}
	u := archivestore.Upload{Archive: x.archiveFor(e), Replica: faultyReplica{r.p, w.plant.upload, l.Compaction}, Task: task, Previous: m,
		Next: task.Manifest(r.id, a.NextVersion(m), m, now),
		Rand: e.n.rand, Buffers: buffers, ChunkBytes: x.chunkBytes, PageChunks: x.pageChunks}
	next, err := u.Run(w.context)
	w.note("%s uploads %+v: %+v, %v", r, task, next, err)
	switch _, ofLog := errors.AsType[archivestore.LogError](err); {
	case err == nil:
		if e.submit(controller.OfferManifests{Claim: controller.ClaimOf(a), Manifests: []meta.Manifest{next}}) == nil {
			w.count(uploadCounts[task.Action])
		}
	case errors.Is(err, archivestore.ErrLogChanged):
		w.count(uploadsOvertaken)
	case ofLog && e.n.sick == 0 && !e.n.disk.Crashed() && !w.mayFail(e.n, err):
		w.find("%s is not uploaded: %v", r, err)
	case archivestore.IsDamage(err):
		of := []controller.ManifestVersion{{ID: r.id, Version: m.Version}}
		if e.submit(controller.DistrustManifests{Claim: controller.ClaimOf(a), Manifests: of}) == nil {
			w.count(distrusted)
		}
	}
}

// hasLost reports whether a forced recovery may have discarded records of the partition.
func (w *World) hasLost(id kafka.TopicIDPartition) bool {
	p, _ := w.check.newest.Partition(id) // A deleted partition yields the zero value, which has no losses.
	return p.Forced.LostAt() > 0
}

// sweeper confirms the settings with the controller and returns a Sweep for deleting backup objects. It returns nil
// if nothing may be deleted.
func (x *archiveFeature) sweeper(e *coroutine) *archivestore.Sweep {
	n := e.n
	if a := n.quorum.Image().Archive(); !a.IsOwned() || a.Horizon == 0 || e.submit(controller.Confirm()) != nil {
		return nil
	}
	image := n.quorum.Image()
	confirmed, err := permit.Confirm(stampOf(x.w.moment()), 0, 0)
	if err != nil || controller.ExpiryBlocker(image, n.settings.at(n, image)) != "" {
		return nil
	}
	return &archivestore.Sweep{Archive: x.archiveFor(e), Of: image.Archive(), Confirmed: confirmed}
}

// sweep deletes the backup objects that only expired restore points needed, for each partition that this broker
// leads.
func (x *archiveFeature) sweep(e *coroutine) {
	w, n := x.w, e.n
	s := x.sweeper(e)
	if s == nil {
		return
	}
	oldest := n.quorum.Image().Point(s.Of.Horizon)
	roll, err := s.Inventory(w.context)
	if oldest == nil || err != nil || roll.Ownership(n.quorum.Image()) != meta.Owner || len(roll.Expired(s.Of)) > 0 {
		return
	}
	point, err := s.Point(w.context, oldest.ID)
	for _, r := range slices.Clone(n.order) {
		if err != nil || r.isInternal() || !r.p.Offsets().Leading {
			continue
		}
		part := point.ByID()[r.id.TopicID].Partition(r.id.Partition)
		if m := n.quorum.Image().Manifest(r.id); m != nil && w.plant.sweepByNewest {
			part = archive.Partition{Version: m.Version, Manifest: archive.ObjectOf(m)}
		}
		err = s.Partition(w.context, r.id, part)
	}
	w.result.Faults[objectsSwept] += int(s.Deleted)
}

// pending returns a message while a restore is still running, and "" otherwise. The receiver may be nil.
func (x *archiveFeature) pending() string {
	if x == nil {
		return ""
	}
	return unless(!slices.ContainsFunc(x.w.check.newest.Restores(), (*meta.Restore).IsRunning), "a restore has not ended")
}

// finalCheck waits for a complete restore point of every partition, and then reads all retained restore points
// again.
func (x *archiveFeature) finalCheck() {
	if x == nil || x.w.load.isPurged() {
		return
	}
	began := x.w.now
	for i := range x.w.plan.partitions {
		x.awaitComplete(x.w.load.partition(i), began)
	}
	x.check.finalCheck()
}

// awaitComplete runs the simulation until a restore point that began at or after the time `from` holds all records
// of the partition.
func (x *archiveFeature) awaitComplete(id kafka.TopicIDPartition, from time.Duration) {
	x.w.await("no point is complete", func() string {
		isOver := x.check.completeAt[id] >= from || x.w.load.isPurged()
		return unless(isOver, fmt.Sprintf("partition %d: %s", id.Partition, x.check.lacks[id]))
	})
}
