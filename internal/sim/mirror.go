package sim

import (
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/copying/mirror"
	"holdfast/internal/copying/mirrorsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/purgatory"
)

// mirrored names the simulation feature in which the topic starts as a mirror of another cluster and is later
// promoted to a normal topic. Producers are refused until then.
const mirrored = "mirror"

// These are the names of the event counters for mirroring.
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

// mirrorFeature simulates the source cluster of a mirror and the operator who migrates from it. The pointer is nil
// in a simulation without a mirror.
type mirrorFeature struct {
	w       *World
	sources []*sourceLog
	// isLossy is true if the source loses records. Only a source that does not lose records applies retention,
	// because retention would hide the loss.
	isLossy bool
	// cutover is when the source's producers stop. From forceAt on, the operator forces the promotion instead of
	// waiting for the mirror to catch up.
	cutover, forceAt time.Duration
	skip             int64
	// unstated holds the config changes to apply after promotion. They delete the topic settings that the mirror
	// received only because the source topic sets no value.
	unstated []controller.ConfigChange
}

func armMirror(w *World) {
	m := &mirrorFeature{w: w, isLossy: !w.plan.compacted && w.chance(3), cutover: w.now + w.between(time.Second, 4*time.Second)}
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
	m.runSource()
	w.after(m.cutover-w.now, m.promote)
}

// runSource writes to the source cluster until the cutover, and occasionally makes the source restart, lose records
// or apply retention.
func (m *mirrorFeature) runSource() {
	w := m.w
	if w.now >= m.cutover || w.healing {
		return
	}
	w.after(w.upTo(w.plan.writeEvery), m.runSource)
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

// command converts the topic creation into a mirror creation. With a nil receiver it returns `create` unchanged.
func (m *mirrorFeature) command(create controller.CreateTopics) controller.Command {
	if m == nil {
		return create
	}
	t := create.Topics[0]
	stated := map[string]string{"cleanup.policy": "delete"}
	for _, s := range t.Configs {
		stated[s.Key] = *s.Value
	}
	m.unstated = nil
	for _, key := range config.MirroredKeys(false) {
		if !slices.ContainsFunc(t.Configs, func(s controller.Setting) bool { return s.Key == key }) {
			m.unstated = append(m.unstated, controller.ConfigChange{Key: key, Op: controller.ConfigDelete})
		}
	}
	there := controller.SourceTopic{Name: t.Name, SourceID: kafka.TopicID{7}, Partitions: t.Partitions, Settings: stated}
	return controller.CreateMirrors{Link: linkName, Source: "source", Topics: []controller.SourceTopic{there},
		Replicas: t.ReplicationFactor}
}

// isSetUp reports whether the mirror topic has the settings that are not copied from the source. If not, it
// requests them.
func (m *mirrorFeature) isSetUp(t *meta.Topic, configs func() []controller.Setting) bool {
	if m == nil || t.Configs["min.insync.replicas"] != "" {
		return true
	}
	var own []controller.ConfigChange
	for _, s := range configs() {
		if !slices.Contains(config.MirroredKeys(false), s.Key) {
			own = append(own, controller.ConfigChange{Key: s.Key, Op: controller.ConfigSet, Value: s.Value})
		}
	}
	m.alter(t, own)
	return false
}

func (m *mirrorFeature) alter(t *meta.Topic, changes []controller.ConfigChange) {
	of := controller.ResourceChange{Resource: meta.TopicResource(t.Name), Changes: changes, RemoveNow: true}
	m.w.order("settings of the mirror", controller.AlterConfigs{Resources: []controller.ResourceChange{of}})
}

// isCopying reports whether the topic is still a mirror, that is, not yet promoted.
func (m *mirrorFeature) isCopying() bool {
	if m == nil || m.w.load.isPurged() {
		return false
	}
	t := m.w.check.newest.TopicByID(m.w.load.topic)
	return t == nil || t.Mirror.IsCopying()
}

// afterPromotion calls `begin` once the mirror has been promoted. It starts clients that would fail on a read-only
// mirror.
func (m *mirrorFeature) afterPromotion(begin func()) {
	if m.isCopying() {
		m.w.after(100*time.Millisecond, func() { m.afterPromotion(begin) })
		return
	}
	begin()
}

// promote keeps requesting the mirror's promotion until it has happened, and then removes the settings in unstated.
func (m *mirrorFeature) promote() {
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
		// Backdate the forced promotion. Its hold on deletion would otherwise outlast the simulation.
		command.Force, command.Skip, command.At = true, m.skip, stampOf(w.moment().Add(time.Second-controller.ForcedHold))
		w.order(promotedByForce, command)
	} else if hasReached {
		w.order(promoted, command)
	}
}

// copier is the fetch state of a mirror partition's leader in one leader epoch. It stands in for package mirrorsvc.
type copier struct {
	epoch      kafka.LeaderEpoch
	progress   mirror.CopyState
	tail       mirror.Tail
	connection int // connection identifies the connection to the source. -1 means that the divergence check must start again.
	waits      bool
	diverged   *mirror.Difference
}

// copy runs one fetch from the source for each mirror partition that this broker leads.
func (n *node) copy() {
	if n.w.load == nil {
		return
	}
	t := n.quorum.Image().TopicByID(n.w.load.topic)
	if t == nil || !t.Mirror.IsCopying() || n.hang.blocks() {
		return
	}
	for _, r := range n.order {
		// Pretend that the source's settings were just read again. They never change, and the simulation is too
		// short to wait for the next read.
		r.p.NotePolicyRead(stampOf(n.w.moment().Add(3*time.Second-n.w.upTo(2*time.Second))), stampOf(n.w.moment()))
		epoch := r.p.Offsets().Epoch
		if _, stopped := t.Mirror.DivergenceOf(r.id.Partition); r.id.TopicID != t.ID || stopped || !r.p.Mirror(epoch).Leads() {
			continue
		}
		if r.copier == nil || r.copier.epoch != epoch {
			r.copier = &copier{epoch: epoch, progress: mirror.CopyState{DivergenceDelay: 5 * copyEvery}, connection: -1}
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
		c.tail, c.connection = mirrorsvc.TailOf(r.p), s.connection
		c.progress.Begin(c.tail, true)
	}
	var copied mirror.AppendBuffer
	skipped := c.progress.Skipped()
	own := func() ([]byte, error) { return mirrorsvc.LastBatch(r.p, c.tail) }
	outcome := c.progress.HandleFetch(w.moment(), s.fetch(c.progress.From(), 1+w.r.IntN(12)), own, &copied)
	w.result.Faults[skippedOffsets] += int(c.progress.Skipped() - skipped)
	if c.diverged = outcome.Diverged; c.diverged != nil && !s.hasLost {
		w.find("%s says that it has diverged from a source that has lost nothing: %+v", r, *c.diverged)
	}
	if len(copied.Headers) > 0 && !c.append(r, copied) || outcome.Pause != nil && !w.plant.copyUnchecked {
		c.connection = -1
	} else if !c.progress.IsChecking() && c.diverged == nil {
		c.followStart(r)
	}
}

func (c *copier) append(r *replica, copied mirror.AppendBuffer) bool {
	result := r.p.Mirror(c.epoch).Append(copied.Batches, copied.Headers, purgatory.New(1, func() { c.waits = false }))
	c.waits = result.Waiting
	r.n.w.note("%s copies: code %d, %+v", r, result.Code, result.Receipt)
	return result.Code == kafka.ErrNone
}

// followStart advances the mirror's log start offset towards the source's, subject to the same checks as retention.
// It runs only with the operator feature, and stops at a batch boundary, because the checkers expect logs to start
// at one.
func (c *copier) followStart(r *replica) {
	n, w, start := r.n, r.n.w, c.progress.SourceOffsets().Start
	below := w.check.historyOf(r.id).before(0, min(start, r.p.Offsets().HighWatermark))
	at, err := n.time.Now()
	if err != nil || !w.plan.isOperated() || len(below) == 0 || below[len(below)-1].end <= r.l.Start() || !w.chance(4) {
		return
	}
	n.permitDeletion(at, []*replica{r}, func(cleared deletionPermit) {
		image := n.quorum.Image()
		if t := image.TopicByID(r.id.TopicID); !r.isOpen() || t == nil || t.IsHeld() || isPaused(image) {
			return
		}
		w.check.retention.of(r.id).writes.Trim(len(below))
		w.check.unread.checkRaise(r, cleared.began, func() (failed bool) {
			code := r.p.Mirror(c.epoch).Trim(cleared.confirmed, below[len(below)-1].end, cleared.releases[r].released)
			if code == kafka.ErrNone {
				w.count(mirrorTrimmed)
			}
			return code == kafka.ErrKafkaStorageError
		})
	})
}
