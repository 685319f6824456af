package worlds_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"holdfast/internal/ops"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/failbacksteps"
)

const homeLink = "home"

// beginFailback migrates a topic to the main cluster, writes to it there, and fails back to the source, all during
// the faults.
func beginFailback(w *world) func() {
	const topic = "returning"
	choice, err := cutover.ParseSelector(topic)
	w.must(err)
	// The small size limit makes the failback need many writes.
	s, dice := w.source.newStream(topic, 2, "max.message.bytes", "3000"), w.dice("way back")
	s.writeRecords(3, dice)
	m := &copying{stream: s, link: homeLink, choice: choice, mark: s.newBookmark("readers of " + topic)}
	w.tasks.Go(func() {
		m.create(dice)
		m.promote(cutover.Promotion{}, dice)
		s.site = w.main
		for range 1 + dice.IntN(3) {
			s.writeRecords(40, dice)
			m.mark.advance()
		}
		s.writeRecords(5, dice)
		m.failBack(dice)
		s.site = w.source.site
	})
	return func() {
		promise := claim{what: "a source that a topic has gone back to", since: time.Now()}
		m.mark.check(w.source.site, promise)
		s.judge()
		w.tried("moved back")
		w.meet("way-back")
	}
}

func (m *copying) failBack(dice *rand.Rand) {
	m.w.main.operate("mirror move-back", dice, func(ctx context.Context, here *ops.Conn) error {
		return m.w.source.runOnce(ctx, dice, func(ctx context.Context, there *ops.Conn) error {
			way := failbacksteps.Failback{Link: m.through(here), Source: there.Client}
			plan, err := way.Plan(ctx)
			if err == nil {
				err = way.Execute(ctx, &plan)
			}
			if err == nil && !plan.Returned {
				return fmt.Errorf("%v", plan.Obstacles)
			}
			return err
		})
	})
}
