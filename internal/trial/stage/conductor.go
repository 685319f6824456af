package stage

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/trial/testbed"
)

// speed is how time passes in free play.
type speed string

const (
	atNormal speed = "normal"
	atSlow   speed = "slow"
	paused   speed = "paused"
)

const (
	// writePause is the real time between an acknowledgement and the next record, in free play.
	writePause = 500 * time.Millisecond
	// readable is how long a write must wait before the page says what for. Nobody could read the hops of a quick one.
	readable = 250 * time.Millisecond
	// idleLook is how often a conductor whose time stands looks whether it should go on.
	idleLook = 100 * time.Millisecond
)

// errReplaced ends what is played, because something else was chosen.
var errReplaced = errors.New("something else was chosen")

// view is all that the page shows.
type view struct {
	testbed.Picture
	Begun    bool    `json:"begun"`
	Setup    setup   `json:"setup"`
	Unsafe   bool    `json:"unsafe"` // the setup is
	Speed    speed   `json:"speed"`
	Now      string  `json:"now"`
	Stranded bool    `json:"stranded"`
	Entries  []entry `json:"entries"`
	Lesson   *lesson `json:"lesson"`
	Story    *story  `json:"story"` // nil: free play
	// Trouble says why nothing goes on.
	Trouble string `json:"trouble"`
}

// story is how far a scenario has come.
type story struct {
	Name  string   `json:"name"`
	Steps []string `json:"steps"`
	Told  []string `json:"told"` // what has come of the first steps
	// Waits: the next step begins when somebody asks for it.
	Waits   bool     `json:"waits"`
	Verdict *verdict `json:"verdict"`
}

// choice is what is played.
type choice struct {
	setup    setup
	scenario *Scenario // nil: free play
}

// order is something that a request wants done.
type order struct {
	do     func() error
	answer chan error // holds one
}

// conductor plays what is chosen, one testbed after the other.
type conductor struct {
	clock   clock.Clock
	version string
	orders  chan order
	latest  atomic.Pointer[view]
	// watchers counts the open pages. Without one, time stands.
	watchers atomic.Int32

	// The rest belongs to run.
	chosen   choice
	replaced bool
	stage    *stage
	speed    speed
	story    *story
	trouble  string
}

func NewConductor(c clock.Clock, version string) *conductor {
	return &conductor{clock: c, version: version, orders: make(chan order), chosen: choice{setup: withDefaults}}
}

// Run returns when ctx has ended, and the testbed with it.
func (c *conductor) Run(ctx context.Context) {
	for ctx.Err() == nil {
		c.play(ctx)
	}
}

func (c *conductor) play(ctx context.Context) {
	c.replaced, c.speed, c.story, c.trouble = false, atNormal, nil, ""
	c.stage = newStage(ctx, c.clock, c.version, c.chosen.setup)
	c.stage.wait = func(d time.Duration) error { return c.serve(ctx, d) }
	defer c.stage.bed.Close()
	var err error
	if sc := c.chosen.scenario; sc != nil {
		err = c.tell(*sc)
	} else {
		err = c.playFreely()
	}
	if err != nil {
		c.trouble = err.Error()
	}
	for ctx.Err() == nil && !c.replaced {
		_ = c.serve(ctx, time.Hour) // it fails for just those two reasons
	}
}

func (c *conductor) playFreely() error {
	s := c.stage
	err := s.begin()
	for idle := writePause; err == nil; {
		if c.speed == paused || c.watchers.Load() == 0 {
			err = s.wait(idleLook)
			continue
		}
		p := normal
		if c.speed == atSlow {
			p = slow
		}
		if s.now.Writer.Idle {
			idle += time.Duration(p)
		}
		if idle >= writePause {
			if idle, err = 0, s.write(1); err != nil {
				break
			}
		}
		err = s.tick(p)
	}
	return err
}

func (c *conductor) tell(sc Scenario) error {
	c.story = &story{Name: sc.Name}
	for _, st := range sc.steps {
		c.story.Steps = append(c.story.Steps, st.label)
	}
	awaitClick := func(step) (err error) {
		for c.story.Waits = true; c.story.Waits && err == nil; {
			err = c.stage.wait(time.Hour)
		}
		return err
	}
	v, err := sc.play(c.stage, awaitClick, func(_ step, text string) { c.story.Told = append(c.story.Told, text) })
	if err == nil {
		c.story.Verdict = &v
	}
	return err
}

// serve shows how things are, and lets real time pass. An order ends that early, unless it is refused.
func (c *conductor) serve(ctx context.Context, d time.Duration) error {
	c.show()
	timer := c.clock.NewTimer(d)
	defer timer.Stop()
	for {
		select {
		case <-timer.C():
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case o := <-c.orders:
			err := o.do()
			c.show()
			o.answer <- err
			if c.replaced {
				return errReplaced
			}
			if err == nil {
				return nil
			}
		}
	}
}

func (c *conductor) show() {
	s := c.stage
	v := &view{Picture: s.now, Begun: s.diary.open, Setup: s.setup, Unsafe: s.setup.risk != noRisk, Speed: c.speed, Trouble: c.trouble,
		Now: nowText(s.setup.risk, &s.now), Stranded: s.now.IsStranded(), Entries: s.diary.entries, Lesson: s.diary.lesson}
	if c.story != nil {
		v.Story = new(*c.story)
	}
	if c.story == nil && c.speed == atNormal && s.now.At-s.diary.idle < readable && !v.Stranded {
		v.Now = ruleText(s.setup.risk, &s.now)
	}
	c.latest.Store(v)
}

// send has run do something, and returns its error.
func (c *conductor) send(ctx context.Context, do func() error) error {
	o := order{do: do, answer: make(chan error, 1)}
	select {
	case c.orders <- o:
		return <-o.answer
	case <-ctx.Done():
		return ctx.Err()
	}
}

// The orders.

func (c *conductor) choose(next choice) error {
	c.chosen, c.replaced = next, true
	return nil
}

func (c *conductor) nextStep() error {
	if c.story == nil || !c.story.Waits {
		return errors.New("no step of a scenario waits")
	}
	c.story.Waits = false
	return nil
}

func (c *conductor) setSpeed(to speed) error {
	if err := c.isFree(); err != nil {
		return err
	}
	c.speed = to
	return nil
}

func (c *conductor) act(a testbed.Action) error {
	if err := c.isFree(); err != nil {
		return err
	}
	return c.stage.do(a)
}

func (c *conductor) isFree() error {
	switch {
	case c.story != nil:
		return errors.New("a scenario has the brokers: go back to free play first")
	case c.trouble != "":
		return errors.New(c.trouble + ": start again")
	case !c.stage.diary.open:
		return errors.New("the brokers are still starting")
	}
	return nil
}
