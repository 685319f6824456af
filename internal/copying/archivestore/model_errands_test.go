package archivestore_test

import (
	"maps"
	"slices"
	"strconv"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/rescue/survivor"
	"holdfast/internal/config"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/permit"
)

var defaults = config.Default()

// cluster is one cluster in the model: its metadata, and the history that the judge needs.
type cluster struct {
	name     string
	image    *meta.Image
	history  int64
	settings *config.Broker
	isLost   bool
	isCopy   bool // the cluster was recovered from a copy, and has not claimed the archive
	recorded map[meta.PointID]bool
	storedAt map[meta.PointID]int64
	failed   map[kafka.TopicID]chunk // chunks of failed uploads, for the reuseFailed mutant
	leaders  map[leadership]*leader
	found    []found
}

type chunk struct{ name, content string }

func (c *cluster) apply(records ...meta.Record) {
	next, _, err := c.image.Apply(c.image.Offset()+1, records)
	if err != nil {
		panic(err)
	}
	c.image = next
}

func (m *model) decide(c *cluster, command controller.Command) bool {
	in := controller.Inputs{Now: kafka.Timestamp(m.now), Config: defaults,
		NewID: func() kafka.UUID {
			return kafka.UUID{0: 0x10, 14: byte(m.r.Uint32()), 15: byte(m.r.Uint32()), 13: byte(m.begun)}
		}}
	records, _, err := controller.Decide(c.image, in, command)
	if m.note("%s: %T%+v: %v", c.name, command, command, err); len(records) > 0 {
		c.apply(records...)
	}
	return err == nil
}

func (e *task) submit(command controller.Command) bool {
	e.pause()
	return e.decide(e.cluster, command)
}

func newCluster(m *model) *cluster {
	c := &cluster{name: "A", image: meta.Empty(), recorded: map[meta.PointID]bool{}, storedAt: map[meta.PointID]int64{},
		failed: map[kafka.TopicID]chunk{}}
	c.apply(controller.Found(kafka.ClusterID{1}, meta.FeatureLevelMax)...)
	m.decide(c, controller.RegisterBroker{ID: 1, Incarnation: kafka.UUID{1}, Starts: 1, Directories: []kafka.DirectoryID{{1}},
		PreviousEpoch: -1, Features: meta.FeatureLevelMax, Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "a", Port: 9092}}})
	m.decide(c, controller.Heartbeat{Broker: 1, Epoch: c.image.Broker(1).Epoch, Applied: c.image.Offset()})
	m.create(c, "a")
	m.create(c, "b")
	m.setHistory(c)
	return c
}

func (m *model) create(c *cluster, name string) {
	m.decide(c, controller.CreateTopics{Topics: []controller.NewTopic{{Name: name, Partitions: 1, ReplicationFactor: 1}}})
}

func (m *model) setHistory(c *cluster) {
	c.history = m.r.Int64N(4)
	c.apply(&meta.Config{Resource: meta.ClusterResource(), Key: config.ArchiveHistoryKey, Value: new(strconv.FormatInt(c.history, 10))})
	c.settings = defaults.InForce(c.image.Config(meta.ClusterResource()), nil)
}

// fork starts a second cluster from the disks of the first. The second cluster may keep restore points for a
// different time.
func (m *model) fork(isRecovered bool) {
	a := m.clusters[0]
	b := &cluster{name: "B", image: a.image, recorded: maps.Clone(a.recorded), storedAt: maps.Clone(a.storedAt),
		failed: map[kafka.TopicID]chunk{}, isCopy: isRecovered}
	m.clusters = append(m.clusters, b)
	m.setHistory(b)
	if m.note("B begins, recovered: %t", b.isCopy); !b.isCopy {
		m.counts["clone"]++
		return
	}
	m.counts["drill"]++
	plan, err := survivor.Decide(a.image, survivor.Options{Self: 1, Directory: kafka.DirectoryID{1}, Founding: kafka.Founding(0).Next(7)})
	if err != nil {
		panic(err)
	}
	for _, r := range plan.Records { // only the archive record matters; the others concern brokers and partitions
		if r.Kind() == meta.KindArchive && m.mutant != drillOwns {
			b.apply(r)
		}
	}
}

func (e *task) random() uint64 { return archive.Random(e.r.Uint64()) }

func (e *task) claimed() controller.Claim { return controller.ClaimOf(e.image.Archive()) }

// claim simulates `archive init` or `archive claim`.
func (e *task) claim() {
	take := controller.TakeArchive{Random: e.random()}
	if e.image.Archive() != nil {
		take.Replaces = e.claimed()
	} else if e.store().Begin(ctx, kafka.ClusterID{1}, 1) != nil {
		return
	}
	roll, err := e.store().Inventory(ctx)
	take.Claim = controller.Claim{Archive: archiveID, Generation: max(roll.Generation(), take.Replaces.Generation) + 1}
	if err == nil && e.store().PutOwnership(ctx, archive.KindClaim, take.Generation, take.Random, kafka.ClusterID{1}) == nil &&
		e.submit(take) {
		e.isCopy = false
		e.counts["claimed"] += int(min(take.Replaces.Generation, 1))
	}
}

// owns lists the store's restore points and reports whether the cluster still owns the archive. If not, it releases
// the archive.
func (e *task) owns() (roll archive.Inventory, ok bool) {
	roll, err := e.store().Inventory(ctx)
	if err != nil || !e.image.Archive().IsOwned() {
		return roll, false
	}
	claim, ownership := e.claimed(), roll.Ownership(e.image)
	if ownership == meta.Owner {
		return roll, true
	}
	if e.counts[ownership.String()]++; len(e.clusters) == 1 {
		e.find("ALONE: the only cluster has the ownership %s", ownership)
	}
	if ownership == meta.Conflicted && (e.mutant == leaveInSilence ||
		e.store().PutOwnership(ctx, archive.KindConflict, claim.Generation, e.random(), kafka.ClusterID{1}) == nil) {
		e.disputed[claim.Generation] = true
	}
	e.submit(controller.ReleaseArchive{Claim: claim, Why: ownership})
	return roll, false
}

func partitionOf(t *meta.Topic) kafka.TopicIDPartition { return kafka.TopicIDPartition{TopicID: t.ID} }

func (e *task) upload() {
	topics := e.image.Topics()
	e.uploadOf(topics[e.r.IntN(len(topics))], e.chance(4))
}

// uploadOf uploads a one-offset chunk and a new manifest for topic t. The manifest may drop its first chunk, or
// drops all old chunks if `renews` is true.
func (e *task) uploadOf(t *meta.Topic, renews bool) {
	a, id := e.image.Archive(), partitionOf(t)
	if !a.IsOwned() {
		return
	}
	old, dir, self := e.image.Manifest(id), archiveID+"/"+archive.Dir(id)+"/", e.leaderOf(t)
	self.uploads++
	defer func() { self.uploads-- }()
	next := meta.Manifest{ID: id, Version: a.NextVersion(old), Random: e.random(), State: meta.Following,
		Epoch: t.Partitions[0].LeaderEpoch}
	if e.mutant == sameNames {
		next.Random = 0
	}
	var l archive.ChunkList
	needs := contents{}
	if old != nil {
		had := e.manifests[manifestKey{dir, archive.ObjectOf(old)}]
		// cannot fail: this function encoded the list
		l, _ = archive.ParseChunkList([]byte(had[dir+archive.ObjectOf(old).Name]), archive.ObjectOf(old))
		if l = l.From(l.Start + kafka.Offset(e.r.IntN(2))); renews {
			l = l.From(l.End())
		}
		for _, x := range l.Chunks {
			needs[dir+x.Name] = had[dir+x.Name]
		}
	}
	added, isThere := e.failed[t.ID]
	if draft := self.takeDraft(next.Version); draft.name != "" && !isThere {
		added, isThere = draft, true
		e.counts["resumed"]++
	}
	if delete(e.failed, t.ID); !isThere {
		added = chunk{archive.Name(next.Version, next.Random, archive.KindChunk), e.name}
		if e.Put(ctx, dir+added.name, []byte(added.content)) != nil {
			return
		}
	}
	l.Chunks = append(l.Chunks, archive.Entry{Object: archive.Object{Name: added.name, Size: 100, Sum: archive.Sum([]byte(added.content))},
		From: l.End(), To: l.End() + 1, Blocks: 1})
	content, o := l.Encode()
	next.Start, next.End, next.Size, next.Sum = l.Start, l.End(), o.Size, o.Sum
	o = archive.ObjectOf(&next)
	needs[dir+added.name], needs[dir+o.Name] = added.content, string(content)
	e.manifests[manifestKey{dir, o}] = needs
	if e.fault == putFails || e.Put(ctx, dir+o.Name, content) != nil {
		self.draft = added
	} else {
		e.offer(self, controller.OfferManifests{Claim: controller.ClaimOf(a), Manifests: []meta.Manifest{next}})
	}
	if now := e.image.Manifest(id); e.mutant == reuseFailed && (now == nil || now.Random != next.Random) {
		e.failed[t.ID] = added
	}
}

// point creates a restore point, taking its number and its manifests from the same metadata image.
func (e *task) point() {
	a, point, needs := e.image.Archive(), &archive.Point{}, contents{}
	for _, t := range e.image.Topics() {
		m := e.image.Manifest(partitionOf(t))
		part, _ := archive.Coverage{Before: m}.Evaluate(m, 0)
		point.Body.Topics = append(point.Body.Topics, archive.Topic{ID: archive.TopicID(t.ID), Partitions: []archive.Partition{part}})
		maps.Copy(needs, e.manifests[manifestKey{archiveID + "/" + archive.Dir(partitionOf(t)) + "/", part.Manifest}])
	}
	roll, ok := e.owns()
	if !ok {
		return
	}
	id := meta.PointID{Generation: a.Generation, Number: a.NextPoint, Random: e.random()}
	if e.mutant == numberLate {
		id.Number = e.image.Archive().NextPoint
	}
	note := controller.NotePoint{Claim: controller.ClaimOf(a), Point: meta.Point{ID: id}}
	for _, p := range e.image.Points() {
		if e.mutant == forgetPending && !slices.Contains(roll.Points, p.ID) {
			note.Forget = append(note.Forget, p.ID.Number)
		}
	}
	if !e.submit(note) {
		return
	}
	needs[pointPath(id, archive.KindPoint)] = ""
	e.points[id], e.order, e.recorded[id] = &judged{needs: needs, isCommon: len(e.clusters) == 1}, append(e.order, id), true
	if e.store().PutPoint(ctx, id, point) == nil {
		e.confirm(note)
	}
}

func (e *task) confirm(note controller.NotePoint) {
	if e.mutant != confirmBlindly {
		if _, ok := e.owns(); !ok {
			return
		}
	}
	e.pause()
	if note.Forget, note.Point.Stored = nil, kafka.Timestamp(e.now); e.decide(e.cluster, note) {
		e.stored(e.cluster, note.Point.ID)
		rests := meta.Walk{Of: meta.ReadBack, Stage: meta.WalkIdle}
		e.decide(e.cluster, controller.NoteWalk{Claim: note.Claim, Walk: rests, Read: note.Point.ID})
	}
}

// sweeper returns a Sweep, or nil if deletion is blocked.
func (e *task) sweeper() *archivestore.Sweep {
	confirmed, err := permit.Confirm(kafka.Timestamp(e.now), 0, 0)
	if err != nil || controller.ExpiryBlocker(e.image, e.settings) != "" {
		return nil
	}
	return &archivestore.Sweep{Archive: e.store(), Of: e.image.Archive(), Confirmed: confirmed}
}

func (e *task) expire() {
	roll, ok := archive.Inventory{}, e.image.Archive().IsOwned()
	if e.mutant != expireBlindly {
		roll, ok = e.owns()
	}
	if !ok {
		return
	}
	claim, isRightful, now := e.claimed(), e.isRightful(e.cluster), kafka.Timestamp(e.now)
	horizon := controller.Horizon(e.image, e.settings, now)
	if e.moveHorizon(controller.ExpirePoints{Claim: claim, Horizon: horizon, At: now}) {
		if e.counts["expired"]++; isRightful {
			e.endPoints(e.cluster)
		}
	}
	if e.mutant == expireBlindly {
		roll, _ = e.store().Inventory(ctx) // on error the inventory is empty, and nothing is deleted
	}
	if s := e.sweeper(); s != nil {
		_ = s.Points(ctx, roll) // the next expiry retries
	}
}

// moveHorizon advances the expiry horizon through the controller, unless a mutant replaces that decision.
func (e *task) moveHorizon(command controller.ExpirePoints) bool {
	if e.mutant != ownTime && e.mutant != ignoreRestores {
		return command.Horizon > e.image.Archive().Horizon && e.submit(command)
	}
	a, isOver := *e.image.Archive(), false
	for _, p := range e.image.Points() {
		isDue := p.Stored != 0 && int64(p.Stored)+e.history <= e.now
		if e.mutant == ownTime && isOver && p.Stored != 0 && p.ID.Number <= command.Horizon+1 || e.mutant == ignoreRestores && isDue {
			a.Horizon = p.ID.Number
		}
		isOver = isDue && len(e.image.Restores()) == 0
	}
	e.apply(&a)
	return true
}

// sweep simulates the partition leaders deleting objects that no retained restore point needs.
func (e *task) sweep() {
	s := e.sweeper()
	if s == nil {
		return
	}
	oldest := e.image.Point(s.Of.Horizon)
	roll, err := s.Inventory(ctx)
	if oldest == nil && e.mutant == sweepAtClaim && s.Of.Generation > 1 && len(roll.Points) > 0 {
		oldest, s.Of = &meta.Point{ID: roll.Points[0]}, &meta.Archive{Generation: roll.Points[0].Generation, Horizon: roll.Points[0].Number}
	}
	if oldest == nil || err != nil || roll.Ownership(e.image) != meta.Owner {
		return
	}
	kept, err := e.kept(s, roll, oldest.ID)
	for _, t := range e.image.Topics() {
		switch {
		case err != nil && e.mutant == sweepUnread:
			_ = s.Retired(ctx, partitionOf(t))
		case err != nil:
		case e.mutant == sweepUnnamed:
			e.sweepUnnamed(t)
		default:
			part, lingering := kept.Partitions(partitionOf(t))
			e.counts["swept beside an expired point"] += len(lingering)
			_ = s.Partition(ctx, partitionOf(t), part, lingering...) // the next sweep retries
		}
	}
}

func (e *task) kept(s *archivestore.Sweep, roll archive.Inventory, oldest meta.PointID) (*archivestore.Retained, error) {
	lingering := roll.Expired(s.Of)
	if e.mutant == chunksFirst {
		lingering = nil
	}
	return s.ReadRetained(ctx, roll, oldest, lingering)
}

// empty deletes a retired topic's objects if no restore point needs them, and reports whether all are gone.
func (e *task) empty(s *archivestore.Sweep, roll archive.Inventory, oldest *meta.Point, id kafka.TopicID) bool {
	if oldest != nil {
		if kept, err := e.kept(s, roll, oldest.ID); err != nil || kept.ExpiredHasTopic(id) {
			return false
		}
	}
	ids, err := s.Partitions(ctx, id)
	return err == nil && !slices.ContainsFunc(ids, func(id kafka.TopicIDPartition) bool { return s.Retired(ctx, id) != nil })
}

func (e *task) sweepUnnamed(t *meta.Topic) {
	dir := archiveID + "/" + archive.Dir(partitionOf(t))
	entries, _ := e.List(ctx, dir)
	named := maps.Clone(e.manifests[manifestKey{dir + "/", archive.ObjectOf(e.image.Manifest(partitionOf(t)))}])
	for _, x := range entries {
		name := dir + "/" + x.Name
		if named[name] == "" && !slices.ContainsFunc(e.order, func(id meta.PointID) bool { return e.points[id].needs[name] != "" }) {
			delete(e.objects, name)
		}
	}
}

// retire records topics that exist only in the store as retired, and empties retired topics that no retained
// restore point contains.
func (e *task) retire() {
	roll, ok := e.owns()
	s, retired := e.sweeper(), slices.Collect(e.image.Retired())
	if !ok || s == nil {
		return
	}
	command, oldest := controller.RetireTopics{Claim: e.claimed()}, e.image.Point(s.Of.Horizon)
	for _, t := range retired {
		if (t.Since <= s.Of.Horizon || e.mutant == emptyAtOnce) && e.empty(s, roll, oldest, t.ID) {
			command.Emptied = append(command.Emptied, t.ID)
			e.counts["emptied"]++
		}
	}
	command.Found, _ = s.Topics(ctx) // on error, the next run finds them
	for _, id := range command.Found {
		if e.mutant == retireEarly && e.image.TopicByID(id) == nil && !e.image.IsRetired(id) {
			e.apply(&meta.Retired{ID: id, Since: e.image.Archive().NextPoint})
		}
	}
	e.submit(command)
}

func (e *task) purge() {
	t := e.image.TopicByName([]string{"a", "b"}[e.r.IntN(2)])
	e.submit(controller.DeleteTopics{Topics: []controller.TopicRef{{ID: t.ID}}, Now: true})
	e.create(e.cluster, t.Name)
}

// restore ends the running restore, or may begin one. The restore has no topics, because only its hold on a restore
// point matters here.
func (e *task) restore() {
	roll, _ := e.store().Inventory(ctx) // on error the inventory is empty, and no restore begins
	if e.endRestore() || len(roll.Points) == 0 || !e.chance(3) {
		return
	}
	origin := meta.Origin{Archive: archiveID, Point: roll.Points[e.r.IntN(len(roll.Points))]}
	if e.submit(controller.BeginRestore{Origin: origin, Last: true}) {
		e.counts["restore"]++
	}
}

func (e *task) endRestore() (wasRunning bool) {
	i := slices.IndexFunc(e.image.Restores(), (*meta.Restore).IsRunning)
	if i >= 0 && !e.submit(controller.EndRestore{Number: e.image.Restores()[i].Number}) {
		e.find("a restore does not end")
	}
	return i >= 0
}
