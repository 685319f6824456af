package archivesvc

import (
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	// uploadWaitMin is the minimum time that a restore point waits for uploads, however short the backup interval
	// is. It is longer than a leader election.
	uploadWaitMin = 30 * time.Second
	// startsWait is how long a restore point waits for a leader to report its log start offset. Without that
	// offset, the point also includes some deleted records.
	startsWait = 5 * time.Second
	// While a restore point is created, the controller checks the manifests every pollPause, and repeats its
	// requests to the leaders every requestPause. Both pauses grow with the number of partitions, but
	// requestPauseMax ensures that leaders hear of the point again within pointActiveFor.
	pollPause       = 50 * time.Millisecond
	requestPause    = time.Second
	requestPauseMax = pointActiveFor / 3
	// targetsPerCall limits the partitions in one UploadTo call, which keeps the call at about a megabyte.
	targetsPerCall = 10_000
	// pendingKept is how many restore points that never reached the store stay in the metadata, in case their write
	// is only delayed.
	pendingKept = 8
)

// pointBuilder holds the state of a restore point while the controller creates it.
type pointBuilder struct {
	k      *pointScheduler
	s      *Service
	number int64
	// open holds the partitions that the restore point still waits for. settled holds the partitions that are
	// complete, or will not become complete.
	open    map[kafka.TopicIDPartition]*archive.Coverage
	settled map[kafka.TopicIDPartition]archive.Partition
	// evaluated holds the inputs with which each open partition was last evaluated, so that unchanged partitions
	// can be skipped. Evaluation formats messages, which is too costly for thousands of partitions in every poll.
	evaluated map[kafka.TopicIDPartition]coverageInputs
	// schemas holds the partitions of schema registry topics, whose end offsets are fixed after all others.
	schemas map[kafka.TopicIDPartition]*archive.Coverage
	// defaults holds the topic defaults that the partitions' leaders have reported.
	defaults map[kafka.BrokerID]map[string]string
}

type coverageInputs struct {
	manifest *meta.Manifest
	end      *archive.LeaderOffsets
	lostAt   kafka.LeaderEpoch
}

var errDeposed = refuse("broker is no longer the active controller")

func (k *pointScheduler) makePoint(ctx context.Context, a archivestore.Archive) (*archive.Point, error) {
	k.withLock(func() { k.began = k.s.now() })
	point := &archive.Point{Head: archive.Head{Began: k.s.clusterTime()}}
	roll, first, err := k.s.listAsOwner(ctx, k.claim)
	if err != nil {
		return nil, err
	}
	if hasLostNewest(roll, first) {
		k.found = nil
	}
	m := pointBuilder{k: k, s: k.s, number: first.Archive().NextPoint, settled: map[kafka.TopicIDPartition]archive.Partition{}}
	starts := m.fetchStarts(ctx, first)
	var carried map[string]kafka.Timestamp
	if point.Body.Groups, point.Silent, carried, err = k.s.groups(ctx, a); err != nil {
		return nil, err
	}
	// Fetch the metadata after the committed offsets, so that it includes the topics to which the groups wrote
	// their output.
	listed, err := k.s.current(ctx)
	if err != nil {
		return nil, err
	}
	m.open, m.schemas = map[kafka.TopicIDPartition]*archive.Coverage{}, map[kafka.TopicIDPartition]*archive.Coverage{}
	for id := range k.s.backedUp(listed) {
		m.open[id] = &archive.Coverage{Before: first.Manifest(id), Start: starts[id], Tier: first.Tier(id)}
		if hasSchemas(listed.TopicByID(id.TopicID)) && !k.s.o.Faults.Plants(k.s.o.Faults.SchemasSettledEarly) {
			m.schemas[id] = m.open[id]
		}
	}
	last, err := m.awaitFound(ctx, a)
	if err == nil {
		err = checkRegistries(listed, last)
	}
	if err != nil {
		return nil, err
	}
	point.Cluster, point.Finished = last.ClusterID().String(), k.s.clusterTime()
	clampToTruncations(point, carried, last)
	k.s.fillBody(&point.Body, listed, last, m.settled)
	point.Body.Defaults = k.s.brokerDefaults(m.defaults)
	return point, m.store(ctx, a, point)
}

// fetchOffsets requests log start offsets and high watermarks from the leaders of the given partitions. A reply
// counts only if the leader epoch is unchanged afterwards.
//
// That check is the second of two safeguards. A leader replies only after applying metadata that is newer than
// everything the restore point has read so far (see Service.leaderOffsets). So even a deposed leader was the leader
// after that moment, and its high watermark covers all that the point needs. archive.Coverage.Evaluate detects
// records lost later, by the reported leader epoch.
func (m *pointBuilder) fetchOffsets(ctx context.Context,
	ids func(yield func(kafka.TopicIDPartition) bool)) map[kafka.TopicIDPartition]archive.LeaderOffsets {
	image, leaders := m.s.o.Quorum.Image(), map[kafka.BrokerID]bool{}
	for id := range ids {
		if p, exists := image.Partition(id); exists && p.Leader != kafka.NoBroker {
			leaders[p.Leader] = true
		}
	}
	var mu sync.Mutex
	var reported []archivecall.PartitionOffsets
	if m.defaults == nil {
		m.defaults = map[kafka.BrokerID]map[string]string{}
	}
	parallel.Entries(leaders, func(to kafka.BrokerID, _ bool) {
		a := m.s.call(ctx, to, archivecall.Call{Kind: archivecall.GetOffsets, Number: m.number, Metadata: image.Offset()})
		mu.Lock()
		defer mu.Unlock()
		reported = append(reported, a.Offsets...)
		if a.Defaults != nil {
			m.defaults[to] = a.Defaults
		}
	})
	marks := map[kafka.TopicIDPartition]archive.LeaderOffsets{}
	image, err := m.s.current(ctx)
	for _, x := range reported {
		if err != nil { // Discard the replies; the leaders are asked again later.
			break
		}
		p, exists := image.Partition(x.ID)
		if exists && (p.LeaderEpoch == x.Epoch || m.s.o.Faults.Plants(m.s.o.Faults.StaleOffsetsCount)) {
			marks[x.ID] = x.LeaderOffsets
		}
	}
	return marks
}

func (m *pointBuilder) fetchStarts(ctx context.Context, image *meta.Image) map[kafka.TopicIDPartition]kafka.Offset {
	starts, began := map[kafka.TopicIDPartition]kafka.Offset{}, m.s.now()
	for pending := slices.Collect(m.s.backedUp(image)); len(pending) > 0; {
		marks := m.fetchOffsets(ctx, slices.Values(pending))
		pending = slices.DeleteFunc(pending, func(id kafka.TopicIDPartition) bool {
			mark, told := marks[id]
			starts[id] = mark.Start
			return told
		})
		if len(pending) > 0 && (m.s.now().Sub(began) >= startsWait || !m.s.wait(ctx, requestPause, nil)) {
			break
		}
	}
	return starts
}

// awaitOpen fetches the high watermarks of the open partitions, and waits until their manifests reach those
// offsets. It stops waiting one backup interval after the time `first`, but waits for at least uploadWaitMin.
func (m *pointBuilder) awaitOpen(ctx context.Context, first time.Time) (*meta.Image, error) {
	began, askedAt, seen := m.s.now(), time.Time{}, kafka.NoOffset
	m.evaluated = make(map[kafka.TopicIDPartition]coverageInputs, len(m.open))
	for {
		asks := m.s.now().Sub(askedAt) >= min(scaledPause(requestPause, len(m.open)), requestPauseMax)
		if asks {
			m.requestUploads(ctx)
			askedAt = m.s.now()
		}
		image := m.s.o.Quorum.Image()
		isLate := m.s.now().Sub(first) >= m.s.o.Broker.Settings().Archive.Interval && m.s.now().Sub(began) >= uploadWaitMin
		if !ownsClaim(image, m.k.claim) || !m.s.isController() {
			return nil, errDeposed
		}
		if asks || isLate || image.Offset() != seen {
			seen = image.Offset()
			m.settle(image, isLate)
		}
		if len(m.open) == 0 {
			return image, nil
		}
		if !m.s.wait(ctx, scaledPause(pollPause, len(m.open)), nil) {
			return nil, ctx.Err()
		}
	}
}

// requestUploads fetches the high watermarks that are still missing, and tells the leaders how far to upload. It is
// called repeatedly, because leaders may change.
func (m *pointBuilder) requestUploads(ctx context.Context) {
	var unmarked []kafka.TopicIDPartition
	for id, c := range m.open {
		if c.End == nil {
			unmarked = append(unmarked, id)
		}
	}
	if len(unmarked) > 0 {
		marks := m.fetchOffsets(ctx, slices.Values(unmarked))
		for _, id := range unmarked {
			if mark, told := marks[id]; told && mark.High != kafka.NoOffset {
				m.open[id].End = &mark
			}
		}
	}
	image, wants := m.s.o.Quorum.Image(), map[kafka.BrokerID][]archivecall.PartitionTarget{}
	for id, c := range m.open {
		if p, exists := image.Partition(id); exists && c.NeedsUpload(image.Manifest(id)) {
			wants[p.Leader] = append(wants[p.Leader], archivecall.PartitionTarget{ID: id, UploadTarget: c.Target()})
		}
	}
	parallel.Entries(wants, func(to kafka.BrokerID, all []archivecall.PartitionTarget) {
		for some := range slices.Chunk(all, targetsPerCall) {
			// A failed call is repeated in the next round.
			m.s.call(ctx, to, archivecall.Call{Kind: archivecall.UploadTo, Number: m.number, Targets: some})
		}
	})
}

// settle moves each partition whose manifest is complete from `open` to `settled`; if `isLate`, it settles all. The
// first complete manifest is used, because retention may remove needed records from a later manifest while the
// restore point waits for other partitions.
func (m *pointBuilder) settle(image *meta.Image, isLate bool) {
	var waitsFor []archivecall.PartitionError
	for id, c := range m.open {
		state, exists := image.Partition(id)
		if !exists || isExcluded(image.TopicByID(id.TopicID)) {
			delete(m.open, id)
			continue
		}
		now := coverageInputs{image.Manifest(id), c.End, state.Forced.LostAt()}
		if was, is := m.evaluated[id]; is && was == now && !isLate && len(waitsFor) == archivecall.ItemsMax {
			continue
		}
		m.evaluated[id] = now
		p, isFinal := c.Evaluate(now.manifest, now.lostAt)
		if p.Lacks == "" || isFinal || isLate {
			m.settled[id] = p
			delete(m.open, id)
		} else if len(waitsFor) < archivecall.ItemsMax {
			waitsFor = append(waitsFor, PartitionError(image, id, objects.Errorf(archivecall.Incomplete, "%s", p.Lacks)))
		}
	}
	m.k.withLock(func() { m.k.status.Waiting, m.k.status.WaitsFor = len(m.open), sortErrors(waitsFor) })
}

// store writes the restore point to the object store. It records the point's id in the metadata first, because a
// point that is in the store but not in the metadata is taken as evidence of a cloned cluster.
func (m *pointBuilder) store(ctx context.Context, a archivestore.Archive, point *archive.Point) error {
	roll, image, err := m.s.listAsOwner(ctx, m.k.claim)
	if err != nil {
		return err
	}
	if err := m.adoptLate(ctx, a, roll, image); err != nil {
		return err
	}
	if previous := newestStored(m.s.o.Quorum.Image()); previous != nil {
		point.Previous, point.Horizon = previous.ID.String(), image.Archive().Horizon
	}
	id := meta.PointID{Generation: m.k.claim.Generation, Number: m.number, Random: archive.Random(m.s.o.Env.Rand.Uint64())}
	note := controller.NotePoint{Claim: m.k.claim, Point: meta.Point{ID: id, Began: point.Began}}
	for _, p := range image.Points() {
		if _, isThere := slices.BinarySearchFunc(roll.Points, p.ID, meta.PointID.Compare); p.Stored == 0 && !isThere {
			note.Forget = append(note.Forget, p.ID.Number)
		}
	}
	note.Forget = note.Forget[:max(0, len(note.Forget)-pendingKept)]
	if err := m.s.submit(ctx, note); err != nil {
		return err
	}
	if err := a.PutPoint(ctx, id, point); err != nil {
		return err
	}
	if !m.s.o.Faults.Plants(m.s.o.Faults.NoLastCheck) {
		if err := m.s.checkOwner(ctx, m.k.claim); err != nil {
			return err
		}
	}
	note.Forget, note.Point.Stored, note.Point.Lacking = nil, max(m.s.clusterTime(), 1), point.Incomplete+point.Silent
	if !point.IsComplete() {
		m.s.o.Log.Warn("restore point is incomplete", "point", point.Point, "partitions", point.Incomplete, "coordinators", point.Silent)
	}
	return m.s.submit(ctx, note)
}

// adoptLate marks restore points as stored if their write got no reply but did reach the store. The store lists
// such points, so they have to be read back like any other.
func (m *pointBuilder) adoptLate(ctx context.Context, a archivestore.Archive, roll archive.Inventory, image *meta.Image) error {
	for p := range image.PointsFrom(0) {
		if _, isThere := slices.BinarySearchFunc(roll.Points, p.ID, meta.PointID.Compare); p.Stored != 0 || !isThere {
			continue
		}
		h, err := a.Head(ctx, p.ID)
		if err != nil && !archivestore.IsDamage(err) { // Ignore damage here; the read-back reports it.
			return err
		}
		late := meta.Point{ID: p.ID, Began: p.Began, Stored: max(m.s.clusterTime(), 1), Lacking: h.Incomplete + h.Silent}
		if err := m.s.submit(ctx, controller.NotePoint{Claim: m.k.claim, Point: late}); err != nil {
			return err
		}
	}
	return nil
}
