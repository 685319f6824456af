package sim

import (
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/convert"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/purgatory"
)

// mirrored is the feature in which the topic begins as a mirror, and is promoted. Producers are refused until then.
const mirrored = "mirror"

// What happens there.
const (
	copiedBatches   = "batches copied"
	sourceLost      = "source lost records"
	divergences     = "mirror diverged"
	mirrorTrimmed   = "mirror trimmed"
	skippedOffsets  = "mirror skipped offsets"
	promoted        = "promoted"
	promotedByForce = "promoted by force"
)

const (
	linkName  = "old"
	copyEvery = 60 * time.Millisecond
)

// mirroring is the source and the operator who moves in from it. A world without the feature has nil.
type mirroring struct {
	w       *World
	sources []*sourceLog
	// isLossy: the source loses records. Otherwise it trims, which would hide that.
	isLossy bool
	// cutover is when the source's producers stop. From forceAt on, the operator does not wait for the copy any more.
	cutover, forceAt time.Duration
	skip             int64
	// unstated are the settings that the topic has only because the source states none.
	unstated []controller.ConfigChange
}

func armMirror(w *World) {
	m := &mirroring{w: w, isLossy: !w.plan.compacted && w.chance(3), cutover: w.now + w.between(time.Second, 4*time.Second)}
	if m.forceAt = m.cutover; w.chance(2) {
		m.forceAt += time.Second
	}
	if w.chance(2) {
		m.skip = 1 + w.r.Int64N(1000)
	}
	for range w.plan.partitions {
		m.sources = append(m.sources, &sourceLog{w: w, all: map[sourceKey]*sourceBatch{}})
	}
	w.mirroring = m
	m.live()
	w.after(m.cutover-w.now, m.promote)
}

// live is the source's day.
func (m *mirroring) live() {
	w := m.w
	if w.now >= m.cutover || w.healing {
		return
	}
	w.after(w.upTo(w.plan.writeEvery), m.live)
	s := m.sources[w.r.IntN(len(m.sources))]
	switch s.write(); {
	case w.chance(30):
		s.connection++
	case m.isLossy && w.chance(20):
		w.count(sourceLost)
		s.losePower()
	case !m.isLossy && w.chance(20):
		s.trim()
	}
}

// command makes the topic a mirror, where the world has the feature.
func (m *mirroring) command(create controller.CreateTopics) controller.Command {
	if m == nil {
		return create
	}
	t := create.Topics[0]
	stated := map[string]string{"cleanup.policy": "delete"}
	for _, s := range t.Configs {
		stated[s.Key] = *s.Value
	}
	m.unstated = nil
	for _, key := range config.FollowedKeys(false) {
		if !slices.ContainsFunc(t.Configs, func(s controller.Setting) bool { return s.Key == key }) {
			m.unstated = append(m.unstated, controller.ConfigChange{Key: key, Op: controller.ConfigDelete})
		}
	}
	there := controller.SourceTopic{Name: t.Name, SourceID: kafka.TopicID{7}, Partitions: t.Partitions, Settings: stated}
	return controller.CreateMirrors{Link: linkName, Source: "source", Topics: []controller.SourceTopic{there},
		Replicas: t.ReplicationFactor}
}

// isSetUp reports whether the mirror has the settings that no source gives it, and asks for them.
func (m *mirroring) isSetUp(t *meta.Topic, configs func() []controller.Setting) bool {
	if m == nil || t.Configs["min.insync.replicas"] != "" {
		return true
	}
	var own []controller.ConfigChange
	for _, s := range configs() {
		if !slices.Contains(config.FollowedKeys(false), s.Key) {
			own = append(own, controller.ConfigChange{Key: s.Key, Op: controller.ConfigSet, Value: s.Value})
		}
	}
	m.alter(t, own)
	return false
}

func (m *mirroring) alter(t *meta.Topic, changes []controller.ConfigChange) {
	of := controller.ResourceChange{Resource: meta.TopicResource(t.Name), Changes: changes}
	m.w.order("settings of the mirror", controller.AlterConfigs{Resources: []controller.ResourceChange{of}})
}

// isCopying reports whether the topic is not promoted yet.
func (m *mirroring) isCopying() bool {
	if m == nil || m.w.load.isPurged() {
		return false
	}
	t := m.w.check.newest.TopicByID(m.w.load.topic)
	return t == nil || t.Mirror.IsCopying()
}

// afterPromotion is when clients move in that would give up on a mirror.
func (m *mirroring) afterPromotion(begin func()) {
	if m.isCopying() {
		m.w.after(100*time.Millisecond, func() { m.afterPromotion(begin) })
		return
	}
	begin()
}

// promote gives the order until it is carried out.
func (m *mirroring) promote() {
	w := m.w
	t := w.check.newest.TopicByID(w.load.topic)
	if !m.isCopying() {
		if t != nil {
			m.alter(t, m.unstated)
		}
		return
	}
	w.after(100*time.Millisecond, m.promote)
	if t == nil {
		return
	}
	command := controller.PromoteMirrors{Link: linkName, Topics: []controller.PromotedTopic{{ID: t.ID}}}
	hasReached := true
	for i, s := range m.sources {
		end := w.check.historyOf(w.load.partition(i)).end()
		command.Topics[0].Ends, hasReached = append(command.Topics[0].Ends, end), hasReached && end == s.end() && !s.hasLost
	}
	if w.now >= m.forceAt || w.healing {
		// As if a day ago: a world is over before the hold would be.
		command.Force, command.Skip, command.At = true, m.skip, stampOf(w.moment().Add(time.Second-controller.ForcedHold))
		w.order(promotedByForce, command)
	} else if hasReached {
		w.order(promoted, command)
	}
}

// copier is the leader of a mirror's partition in one epoch, as package mirror has it.
type copier struct {
	epoch      kafka.LeaderEpoch
	course     convert.Course
	tail       convert.Tail
	connection int // of the source; -1: the check has to begin
	waits      bool
	diverged   *convert.Difference
}

// copy has each mirror that is led here fetch once.
func (n *node) copy() {
	if n.w.load == nil {
		return
	}
	t := n.quorum.Image().TopicByID(n.w.load.topic)
	if t == nil || !t.Mirror.IsCopying() || n.hang.blocks() {
		return
	}
	for _, r := range n.order {
		// The source's settings never change, and a world is too short to wait until they are read again.
		r.p.NotePolicyRead(stampOf(n.w.moment().Add(3*time.Second-n.w.upTo(2*time.Second))), stampOf(n.w.moment()))
		epoch := r.p.Offsets().Epoch
		if _, stopped := t.Mirror.DivergenceOf(r.id.Partition); r.id.TopicID != t.ID || stopped || !r.p.Mirror(epoch).Leads() {
			continue
		}
		if r.copier == nil || r.copier.epoch != epoch {
			r.copier = &copier{epoch: epoch, course: convert.Course{Patience: 5 * copyEvery}, connection: -1}
		}
		r.copier.fetch(r, n.w.mirroring.sources[r.id.Partition])
	}
}

func (c *copier) fetch(r *replica, s *sourceLog) {
	w := r.n.w
	if d := c.diverged; d != nil {
		report := controller.DivergedPartition{ID: r.id.TopicID, Epoch: c.epoch,
			Divergence: meta.Divergence{Partition: r.id.Partition, At: d.At, Reason: d.Reason}}
		w.order(divergences, controller.ReportDiverged{Partitions: []controller.DivergedPartition{report}})
		return
	}
	if c.waits {
		return
	}
	if c.connection < 0 || c.connection != s.connection && !w.plant.copyUnchecked {
		c.tail, c.connection = mirror.TailOf(r.p), s.connection
		c.course.Begin(c.tail, true)
	}
	var copied convert.Copy
	skipped := c.course.Skipped()
	own := func() ([]byte, error) { return mirror.LastBatch(r.p, c.tail) }
	outcome := c.course.Take(w.moment(), s.fetch(c.course.From(), 1+w.r.IntN(12)), own, &copied)
	w.result.Faults[skippedOffsets] += int(c.course.Skipped() - skipped)
	if c.diverged = outcome.Diverged; c.diverged != nil && !s.hasLost {
		w.find("%s says that it has diverged from a source that has lost nothing: %+v", r, *c.diverged)
	}
	if len(copied.Headers) > 0 && !c.append(r, copied) || outcome.Pause != nil && !w.plant.copyUnchecked {
		c.connection = -1
	} else if !c.course.IsChecking() && c.diverged == nil {
		c.followStart(r)
	}
}

func (c *copier) append(r *replica, copied convert.Copy) bool {
	result := r.p.Mirror(c.epoch).Append(copied.Batches, copied.Headers, purgatory.New(1, func() { c.waits = false }))
	c.waits = result.Waiting
	r.n.w.note("%s copies: code %d, %+v", r, result.Code, result.Receipt)
	return result.Code == kafka.ErrNone
}

// followStart trims through the gate of retention, where the world has that. The checkers know only logs that start with a batch.
func (c *copier) followStart(r *replica) {
	n, w, start := r.n, r.n.w, c.course.Marks().Start
	below := w.check.historyOf(r.id).before(0, min(start, r.p.Offsets().HighWatermark))
	at, err := n.time.Now()
	if err != nil || !w.plan.isOperated() || len(below) == 0 || below[len(below)-1].end <= r.l.Start() || !w.chance(4) {
		return
	}
	n.clear(at, []*replica{r}, func(cleared clearance) {
		image := n.quorum.Image()
		if t := image.TopicByID(r.id.TopicID); !r.isOpen() || t == nil || t.IsHeld() || isPaused(image) {
			return
		}
		w.check.retention.of(r.id).book.Trim(len(below))
		w.check.unread.raises(r, cleared.began, func() (failed bool) {
			code := r.p.Mirror(c.epoch).Trim(cleared.confirmed, below[len(below)-1].end, cleared.releases[r].released)
			if code == kafka.ErrNone {
				w.count(mirrorTrimmed)
			}
			return code == kafka.ErrKafkaStorageError
		})
	})
}
