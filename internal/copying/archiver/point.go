package archiver

import (
	"context"
	"slices"
	"sync"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	// waitLeast is how long a point waits for uploads, however short the interval is. It outlasts an election.
	waitLeast = 30 * time.Second
	// startsWait is how long it waits for a leader to tell its log start. Without that it has some deleted records, too.
	startsWait = 5 * time.Second
	// It looks at the manifests every pollPause, and asks leaders again every askPause. Both are paced, but a leader has to hear of
	// the point again within makingFor.
	pollPause = 50 * time.Millisecond
	askPause  = time.Second
	askLast   = makingFor / 3
	// wantsAtOnce keeps a call at about a megabyte.
	wantsAtOnce = 10_000
	// pendingKept is how many points that never reached the store stay known, in case their put is only late.
	pendingKept = 8
)

// making is one point on its way.
type making struct {
	k      *keeper
	s      *Service
	number int64
	// open are the partitions that are not settled yet, and settled those that are complete, or never will be.
	open    map[kafka.TopicIDPartition]*catalog.Cover
	settled map[kafka.TopicIDPartition]catalog.Partition
	// judged has what each open one was last judged by. Judging makes texts, too many for every look at thousands of partitions.
	judged map[kafka.TopicIDPartition]judged
	// schemas are the partitions of registries, which are settled last.
	schemas map[kafka.TopicIDPartition]*catalog.Cover
}

type judged struct {
	manifest *meta.Manifest
	end      *catalog.Mark
	lostAt   kafka.LeaderEpoch
}

var errDeposed = refuse("broker is no longer the active controller")

func (k *keeper) makePoint(ctx context.Context, a archive.Archive) (*catalog.Point, error) {
	k.note(func() { k.began = k.s.now() })
	point := &catalog.Point{Head: catalog.Head{Began: k.s.stamp()}}
	roll, first, err := k.s.judgedRoll(ctx, k.claim)
	if err != nil {
		return nil, err
	}
	if hasLostNewest(roll, first) {
		k.found = nil
	}
	m := making{k: k, s: k.s, number: first.Archive().NextPoint, settled: map[kafka.TopicIDPartition]catalog.Partition{}}
	starts := m.noteStarts(ctx, first)
	var carried map[string]kafka.Timestamp
	if point.Body.Groups, point.Silent, carried, err = k.s.groups(ctx, a); err != nil {
		return nil, err
	}
	listed, err := k.s.current(ctx) // it has the topics that the groups have written their results to
	if err != nil {
		return nil, err
	}
	m.open, m.schemas = map[kafka.TopicIDPartition]*catalog.Cover{}, map[kafka.TopicIDPartition]*catalog.Cover{}
	for id := range k.s.backedUp(listed) {
		m.open[id] = &catalog.Cover{Before: first.Manifest(id), Start: starts[id]}
		if hasSchemas(listed.TopicByID(id.TopicID)) && !k.s.o.Faults.Plants(k.s.o.Faults.SchemasSettledEarly) {
			m.schemas[id] = m.open[id]
		}
	}
	last, err := m.awaitFound(ctx, a)
	if err == nil {
		err = hasAllRegistries(listed, last)
	}
	if err != nil {
		return nil, err
	}
	point.Cluster, point.Finished = last.ClusterID().String(), k.s.stamp()
	keepBelowCuts(point, carried, last)
	k.s.fillBody(&point.Body, listed, last, m.settled)
	return point, m.store(ctx, a, point)
}

// marks asks the leaders of partitions. One counts if its leader still leads afterwards.
//
// That check is the second of two guards. A leader answers only when it has applied metadata that is newer than what the point has
// read so far (Service.marks). So even a deposed one has led after that, and its high watermark covers all that the point needs.
// Records that are lost behind it show in catalog.Cover.Of, by the mark's epoch.
func (m *making) marks(ctx context.Context, ids func(yield func(kafka.TopicIDPartition) bool)) map[kafka.TopicIDPartition]catalog.Mark {
	image, leaders := m.s.o.Quorum.Image(), map[kafka.BrokerID]bool{}
	for id := range ids {
		if p, exists := image.Partition(id); exists && p.Leader != kafka.NoBroker {
			leaders[p.Leader] = true
		}
	}
	var mu sync.Mutex
	var told []archivecall.Mark
	sideBySide(leaders, func(to kafka.BrokerID, _ bool) {
		marks := m.s.call(ctx, to, archivecall.Call{Kind: archivecall.TellMarks, Number: m.number, Metadata: image.Offset()}).Marks
		mu.Lock()
		defer mu.Unlock()
		told = append(told, marks...)
	})
	marks := map[kafka.TopicIDPartition]catalog.Mark{}
	image, err := m.s.current(ctx)
	for _, x := range told {
		if err != nil { // they are asked again
			break
		}
		p, exists := image.Partition(x.ID)
		if exists && (p.LeaderEpoch == x.Epoch || m.s.o.Faults.Plants(m.s.o.Faults.DeposedMarkCounts)) {
			marks[x.ID] = x.Mark
		}
	}
	return marks
}

func (m *making) noteStarts(ctx context.Context, image *meta.Image) map[kafka.TopicIDPartition]kafka.Offset {
	starts, began := map[kafka.TopicIDPartition]kafka.Offset{}, m.s.now()
	for untold := slices.Collect(m.s.backedUp(image)); len(untold) > 0; {
		marks := m.marks(ctx, slices.Values(untold))
		untold = slices.DeleteFunc(untold, func(id kafka.TopicIDPartition) bool {
			mark, told := marks[id]
			starts[id] = mark.Start
			return told
		})
		if len(untold) > 0 && (m.s.now().Sub(began) >= startsWait || !m.s.wait(ctx, askPause, nil)) {
			break
		}
	}
	return starts
}

// awaitOpen notes the high watermarks, and waits until the manifests reach them. It gives up one interval after first, but not
// within waitLeast.
func (m *making) awaitOpen(ctx context.Context, first time.Time) (*meta.Image, error) {
	began, askedAt, seen := m.s.now(), time.Time{}, kafka.NoOffset
	m.judged = make(map[kafka.TopicIDPartition]judged, len(m.open))
	for {
		asks := m.s.now().Sub(askedAt) >= min(paced(askPause, len(m.open)), askLast)
		if asks {
			m.ask(ctx)
			askedAt = m.s.now()
		}
		image := m.s.o.Quorum.Image()
		isLate := m.s.now().Sub(first) >= m.s.o.Broker.Settings().Archive.Interval && m.s.now().Sub(began) >= waitLeast
		if !isOf(image, m.k.claim) || !m.s.isController() {
			return nil, errDeposed
		}
		if asks || isLate || image.Offset() != seen {
			seen = image.Offset()
			m.settle(image, isLate)
		}
		if len(m.open) == 0 {
			return image, nil
		}
		if !m.s.wait(ctx, paced(pollPause, len(m.open)), nil) {
			return nil, ctx.Err()
		}
	}
}

// ask gets the marks that are missing, and tells the leaders what is wanted. They may be new ones.
func (m *making) ask(ctx context.Context) {
	var unmarked []kafka.TopicIDPartition
	for id, c := range m.open {
		if c.End == nil {
			unmarked = append(unmarked, id)
		}
	}
	if len(unmarked) > 0 {
		marks := m.marks(ctx, slices.Values(unmarked))
		for _, id := range unmarked {
			if mark, told := marks[id]; told && mark.High != kafka.NoOffset {
				m.open[id].End = &mark
			}
		}
	}
	image, wants := m.s.o.Quorum.Image(), map[kafka.BrokerID][]archivecall.Want{}
	for id, c := range m.open {
		if p, exists := image.Partition(id); exists && c.Asks(image.Manifest(id)) {
			wants[p.Leader] = append(wants[p.Leader], archivecall.Want{ID: id, Want: c.Want()})
		}
	}
	sideBySide(wants, func(to kafka.BrokerID, all []archivecall.Want) {
		for some := range slices.Chunk(all, wantsAtOnce) {
			m.s.call(ctx, to, archivecall.Call{Kind: archivecall.Reach, Number: m.number, Wants: some}) // who has not heard is asked again
		}
	})
}

// settle takes the first manifest that is complete: retention may spoil a later one while the point waits for others.
func (m *making) settle(image *meta.Image, isLate bool) {
	var waitsFor []archivecall.Note
	for id, c := range m.open {
		state, exists := image.Partition(id)
		if !exists || isExcluded(image.TopicByID(id.TopicID)) {
			delete(m.open, id)
			continue
		}
		now := judged{image.Manifest(id), c.End, state.Forced.LostAt()}
		if was, is := m.judged[id]; is && was == now && !isLate && len(waitsFor) == archivecall.NotesMax {
			continue
		}
		m.judged[id] = now
		p, isFinal := c.Of(now.manifest, now.lostAt)
		if p.Lacks == "" || isFinal || isLate {
			m.settled[id] = p
			delete(m.open, id)
		} else if len(waitsFor) < archivecall.NotesMax {
			waitsFor = append(waitsFor, noteOf(image, id, objects.Errorf(archivecall.Incomplete, "%s", p.Lacks)))
		}
	}
	m.k.note(func() { m.k.watch.Waiting, m.k.watch.WaitsFor = len(m.open), sortNotes(waitsFor) })
}

// store names the point in the metadata first: one that is in the store and not there would be a clone's.
func (m *making) store(ctx context.Context, a archive.Archive, point *catalog.Point) error {
	roll, image, err := m.s.judgedRoll(ctx, m.k.claim)
	if err != nil {
		return err
	}
	if err := m.adoptLate(ctx, a, roll, image); err != nil {
		return err
	}
	if previous := newestStored(m.s.o.Quorum.Image()); previous != nil {
		point.Previous, point.Horizon = previous.ID.String(), image.Archive().Horizon
	}
	id := meta.PointID{Generation: m.k.claim.Generation, Number: m.number, Random: catalog.Random(m.s.o.Env.Rand.Uint64())}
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
		if err := m.s.judge(ctx, m.k.claim); err != nil {
			return err
		}
	}
	note.Forget, note.Point.Stored, note.Point.Lacking = nil, max(m.s.stamp(), 1), point.Incomplete+point.Silent
	if !point.IsComplete() {
		m.s.o.Log.Warn("restore point is incomplete", "point", point.Point, "partitions", point.Incomplete, "coordinators", point.Silent)
	}
	return m.s.submit(ctx, note)
}

// adoptLate counts the points as stored whose puts have landed without an answer. They are listed, so they have to be read back.
func (m *making) adoptLate(ctx context.Context, a archive.Archive, roll catalog.Roll, image *meta.Image) error {
	for p := range image.PointsFrom(0) {
		if _, isThere := slices.BinarySearchFunc(roll.Points, p.ID, meta.PointID.Compare); p.Stored != 0 || !isThere {
			continue
		}
		h, err := a.Head(ctx, p.ID)
		if err != nil && !archive.IsDamage(err) { // reading back names damage
			return err
		}
		late := meta.Point{ID: p.ID, Began: p.Began, Stored: max(m.s.stamp(), 1), Lacking: h.Incomplete + h.Silent}
		if err := m.s.submit(ctx, controller.NotePoint{Claim: m.k.claim, Point: late}); err != nil {
			return err
		}
	}
	return nil
}
