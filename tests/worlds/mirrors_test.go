package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/ops"
	"holdfast/internal/ops/cutover"
)

const (
	mirrorLink  = "old"
	standbyLink = "site"
)

// copying is a source topic with one consumer group, and the link that mirrors both.
type copying struct {
	*stream
	link   string
	choice cutover.TopicSelector
	mark   *bookmark
}

func (w *world) newCopying(link, topic string) *copying {
	choice, err := cutover.ParseSelector(topic)
	w.must(err)
	var s *stream
	if w.dice("policy of "+topic).IntN(3) == 0 {
		s = w.source.newStream(topic, 2, compacted...)
		s.expectCompaction()
	} else {
		s = w.source.newStream(topic, 2, "segment.bytes", smallSegments)
	}
	s.writeRecords(3, w.dice("first lot of "+topic))
	return &copying{stream: s, link: link, choice: choice, mark: s.newBookmark("readers of " + topic)}
}

func (m *copying) through(c *ops.Conn) cutover.Link {
	return cutover.Link{Conn: c, Name: m.link, Wait: 5 * time.Second}
}

// writeWhileWatching writes and commits at the source until ctx ends, while the operator checks the mirror.
func (m *copying) writeWhileWatching(ctx context.Context, dice *rand.Rand) {
	m.w.during(func(writing context.Context) { m.writeUntil(writing, m.w.dice("load of "+m.topic)) }, func() {
		for ctx.Err() == nil {
			m.mark.advance()
			m.checkOnce(dice)
			<-time.After(between(dice, time.Second, 4*time.Second))
		}
	})
	m.mark.advance()
}

// checkOnce runs one status or verify command and checks its result against the mirror. A failed command is not a
// violation, because only results must be true.
func (m *copying) checkOnce(dice *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), ops.RequestTimeout)
	defer cancel()
	if err := m.w.main.runOnce(ctx, dice, oneOf(dice, m.tryStatus, m.tryStatus, m.tryVerify)); err != nil {
		m.w.note("operator: no answer about link %s: %v", m.link, err)
	}
}

// checkCopy waits until the mirror has the end offsets that Holdfast reported, and checks its records against the
// claim.
func (m *copying) checkCopy(c claim, ends func(partition int32) int64) {
	for partition := range m.partitions {
		m.check(c, partition, m.w.main.read(m.topic, partition, ends(partition)).records)
	}
}

func (m *copying) tryStatus(ctx context.Context, c *ops.Conn) error {
	asked := time.Now()
	status, err := m.through(c).Status(ctx)
	if err != nil || len(status.Topics) == 0 || !status.Topics[0].IsCopying() {
		return err
	}
	summary, progress := mirrorstatus.Summarize(status), status.Topics[0].Partitions
	m.w.note("operator: link %s is %s, with the window %v: %+v", m.link, summary.State, status.Window, progress)
	ends := func(partition int32) int64 { return int64(progress[partition].End) }
	if summary.State == mirrorstatus.CaughtUp {
		oldest := slices.MaxFunc(progress, func(a, b mirrorcall.Progress) int { return int(a.LastFetchAge - b.LastFetchAge) })
		m.checkCopy(claim{what: "a copy that has caught up", since: asked.Add(-oldest.LastFetchAge)}, ends)
		m.w.tried("caught up")
	}
	if status.Window != mirrorcall.Never && status.Listed == 0 && !summary.IsStopped() {
		m.checkCopy(claim{what: fmt.Sprint("a standby with the loss window ", status.Window), since: asked.Add(-status.Window)}, ends)
		m.w.tried("within the loss window")
	}
	return nil
}

func (m *copying) tryVerify(ctx context.Context, c *ops.Conn) error {
	v, err := m.through(c).Verify(ctx, cutover.TopicSelector{})
	if err != nil {
		return err
	}
	m.w.note("operator: mirror verify %s: %+v", m.link, v.Partitions)
	for _, p := range v.Partitions {
		switch {
		case p.Differences > 0:
			m.w.fail("verify finds differences in a copy whose source has lost nothing: %+v", p)
		case p.Unfinished != nil:
			return p.Unfinished
		}
	}
	ends := func(partition int32) int64 { return int64(v.Partitions[partition].To) }
	m.checkCopy(claim{what: "a copy that is equal", since: v.Began}, ends)
	m.w.tried("equal")
	return nil
}

func (m *copying) create(dice *rand.Rand) {
	creation := cutover.CreateRequest{Topics: m.choice}
	m.w.main.operate("mirror create", dice, func(ctx context.Context, c *ops.Conn) error {
		plan, err := m.through(c).PlanCopy(ctx, creation)
		if err == nil {
			err = m.through(c).Create(ctx, creation, &plan)
		}
		if err == nil && len(plan.NamesWith(cutover.Refused)) > 0 {
			return plan.Topics[0].Error
		}
		return err
	})
}

// promote promotes the mirror, and returns when the topic accepts writes in the main cluster.
func (m *copying) promote(how cutover.Promotion, dice *rand.Rand) {
	m.w.main.operate(fmt.Sprintf("mirror promote %s, force %t", m.link, how.Force), dice, func(ctx context.Context, c *ops.Conn) error {
		if !how.Force {
			m.checkOnce(dice)
		}
		link := m.through(c)
		if err := m.acceptUnchecked(ctx, link); err != nil {
			return err
		}
		return promoteOnce(ctx, link, how)
	})
}

func promoteOnce(ctx context.Context, link cutover.Link, how cutover.Promotion) error {
	plan, err := link.PlanPromotion(ctx, how)
	if err == nil {
		err = link.Promote(ctx, how, &plan)
	}
	if err == nil && len(plan.Obstacles) > 0 {
		return fmt.Errorf("%v", plan.Obstacles)
	}
	return err
}

// acceptUnchecked accepts the unchecked ranges that arise when the source compacts the mirror's last record during
// an interruption. This source loses no record, so a range that reports skipped records fails the world.
func (m *copying) acceptUnchecked(ctx context.Context, link cutover.Link) error {
	losses, err := link.Losses(ctx, cutover.TopicSelector{})
	if err != nil {
		return err
	}
	for _, x := range losses {
		if x.Cause == mirrorcall.Skipped || x.Cause == mirrorcall.Unchecked && m.keys == 0 {
			m.w.fail("a range is stored for a source that has lost and trimmed nothing: %+v", x)
		}
	}
	return link.Accept(ctx, slices.DeleteFunc(losses, func(x mirrorcall.Loss) bool { return x.Cause != mirrorcall.Unchecked }))
}

// judgePromoted checks that the promoted topic has the promised records and committed offsets.
func (m *copying) judgePromoted(promise claim) {
	m.checkCopy(promise, func(int32) int64 { return 0 })
	m.mark.check(m.w.main, promise)
	m.w.tried("promoted")
	m.judge()
}

// beginMirror migrates a topic to the main cluster at some time during the faults, without force.
func beginMirror(w *world) func() {
	m, dice := w.newCopying(mirrorLink, "moving"), w.dice("mirror")
	w.tasks.Go(func() {
		m.create(dice)
		writing, cancel := context.WithTimeout(w.loading, between(dice, 2*time.Second, 20*time.Second))
		defer cancel()
		m.writeWhileWatching(writing, dice)
		m.promote(cutover.Promotion{Idle: time.Second}, dice)
	})
	return func() {
		m.judgePromoted(claim{what: "a topic that was promoted without force", since: time.Now()})
		w.meet("mirror")
	}
}

// beginStandby runs a standby and promotes it at the end, either planned or by force. A forced promotion must keep
// everything older than the replication lag.
func beginStandby(w *world) func() {
	m, dice := w.newCopying(standbyLink, "guarded"), w.dice("standby")
	w.tasks.Go(func() {
		w.main.operate("mirror standby", dice, func(ctx context.Context, c *ops.Conn) error {
			return m.through(c).SetStandby(ctx, cutover.CreateRequest{Topics: m.choice})
		})
		m.writeWhileWatching(w.loading, dice)
	})
	return func() {
		how, promise := cutover.Promotion{Force: dice.IntN(2) == 0}, claim{what: "a standby that was promoted", since: time.Now()}
		if how.Force {
			promise.since = m.safeSince(dice)
		}
		m.promote(how, dice)
		m.judgePromoted(promise)
		w.meet("standby")
	}
}

// safeSince returns the time before which the standby must have everything, according to its reported replication
// lag.
func (m *copying) safeSince(dice *rand.Rand) (since time.Time) {
	m.w.main.run("the standby has a loss window", dice, func(ctx context.Context, c *ops.Conn) error {
		asked := time.Now()
		status, err := m.through(c).Status(ctx)
		if err == nil && (status.Window == mirrorcall.Never || status.Listed > 0) {
			return errors.Join(errors.New("no round has copied everything"), m.acceptUnchecked(ctx, m.through(c)))
		}
		since = asked.Add(-status.Window)
		return err
	})
	return since
}
