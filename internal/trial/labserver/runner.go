package labserver

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/trial/labcluster"
)

// speed is how fast simulated time passes in free play, the mode without a scenario.
type speed string

const (
	atNormal speed = "normal"
	atSlow   speed = "slow"
	paused   speed = "paused"
)

const (
	// writePause is the real time between an acknowledgement and the next write when no scenario is running.
	writePause = 500 * time.Millisecond
	// explainAfter is how long a write must be pending before the page explains what it waits for. The stages of a
	// faster write would change too quickly to read.
	explainAfter = 250 * time.Millisecond
	// idlePoll is how often the runner checks whether to resume while simulated time is stopped.
	idlePoll = 100 * time.Millisecond
)

// errReplaced ends the current scenario or free play because the user has selected another.
var errReplaced = errors.New("something else was chosen")

// view is the complete state that the lab page displays.
type view struct {
	labcluster.Snapshot
	Begun    bool              `json:"begun"`
	Setup    setup             `json:"setup"`
	Unsafe   bool              `json:"unsafe"` // Unsafe is true if the settings can lose acknowledged records.
	Speed    speed             `json:"speed"`
	Now      string            `json:"now"`
	Stranded bool              `json:"stranded"`
	Entries  []entry           `json:"entries"`
	Lesson   *explanation      `json:"lesson"`
	Story    *scenarioProgress `json:"story"` // Story is nil when no scenario is running.
	// Problem is the error that has stopped the lab, or empty.
	Problem string `json:"trouble"`
}

// scenarioProgress describes how far a scenario has run.
type scenarioProgress struct {
	Name    string   `json:"name"`
	Steps   []string `json:"steps"`
	Results []string `json:"told"` // Results holds the result text of each completed step.
	// Waits is true while the scenario waits for the user to start the next step.
	Waits   bool     `json:"waits"`
	Verdict *verdict `json:"verdict"`
}

// choice is the user's selection of settings and scenario.
type choice struct {
	setup    setup
	scenario *Scenario // scenario is nil for free play, in which the user injects faults by hand.
}

// command is an action that an HTTP handler asks the runner's goroutine to perform.
type command struct {
	do    func() error
	reply chan error // reply has a buffer of one and receives the action's error.
}

// runner runs the selected scenario or free play. It creates a new simulated cluster for each selection.
type runner struct {
	clock    clock.Clock
	version  string
	commands chan command
	latest   atomic.Pointer[view]
	// watchers counts the open pages. In free play, simulated time stops while no page is open.
	watchers atomic.Int32

	// The fields below are accessed only by the goroutine that calls Run.
	chosen   choice
	replaced bool
	lab      *labSession
	speed    speed
	progress *scenarioProgress
	problem  string
}

func NewRunner(c clock.Clock, version string) *runner {
	return &runner{clock: c, version: version, commands: make(chan command), chosen: choice{setup: withDefaults}}
}

// Run runs the lab until ctx ends, and returns once the simulated cluster has been closed.
func (c *runner) Run(ctx context.Context) {
	for ctx.Err() == nil {
		c.play(ctx)
	}
}

func (c *runner) play(ctx context.Context) {
	c.replaced, c.speed, c.progress, c.problem = false, atNormal, nil, ""
	c.lab = newLabSession(ctx, c.clock, c.version, c.chosen.setup)
	c.lab.wait = func(d time.Duration) error { return c.serve(ctx, d) }
	defer c.lab.cluster.Close()
	var err error
	if sc := c.chosen.scenario; sc != nil {
		err = c.playScenario(*sc)
	} else {
		err = c.playFreely()
	}
	if err != nil {
		c.problem = err.Error()
	}
	for ctx.Err() == nil && !c.replaced {
		// serve fails only if ctx has ended or the selection was replaced, and the loop checks both.
		_ = c.serve(ctx, time.Hour)
	}
}

func (c *runner) playFreely() error {
	s := c.lab
	err := s.begin()
	for idle := writePause; err == nil; {
		if c.speed == paused || c.watchers.Load() == 0 {
			err = s.wait(idlePoll)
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

func (c *runner) playScenario(sc Scenario) error {
	c.progress = &scenarioProgress{Name: sc.Name}
	for _, st := range sc.steps {
		c.progress.Steps = append(c.progress.Steps, st.label)
	}
	awaitClick := func(step) (err error) {
		for c.progress.Waits = true; c.progress.Waits && err == nil; {
			err = c.lab.wait(time.Hour)
		}
		return err
	}
	v, err := sc.play(c.lab, awaitClick, func(_ step, text string) { c.progress.Results = append(c.progress.Results, text) })
	if err == nil {
		c.progress.Verdict = &v
	}
	return err
}

// serve publishes the current view and handles commands for up to d of real time. It returns early after a command
// that succeeds.
func (c *runner) serve(ctx context.Context, d time.Duration) error {
	c.publish()
	timer := c.clock.NewTimer(d)
	defer timer.Stop()
	for {
		select {
		case <-timer.C():
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case o := <-c.commands:
			err := o.do()
			c.publish()
			o.reply <- err
			if c.replaced {
				return errReplaced
			}
			if err == nil {
				return nil
			}
		}
	}
}

func (c *runner) publish() {
	s := c.lab
	v := &view{Snapshot: s.now, Begun: s.events.open, Setup: s.setup, Unsafe: s.setup.risk != noRisk, Speed: c.speed, Problem: c.problem,
		Now: nowText(s.setup.risk, &s.now), Stranded: s.now.IsStranded(), Entries: s.events.entries, Lesson: s.events.explanation}
	if c.progress != nil {
		v.Story = new(*c.progress)
	}
	if c.progress == nil && c.speed == atNormal && s.now.At-s.events.idle < explainAfter && !v.Stranded {
		v.Now = ruleText(s.setup.risk, &s.now)
	}
	c.latest.Store(v)
}

// send runs `do` on the runner's goroutine and returns its error.
func (c *runner) send(ctx context.Context, do func() error) error {
	o := command{do: do, reply: make(chan error, 1)}
	select {
	case c.commands <- o:
		return <-o.reply
	case <-ctx.Done():
		return ctx.Err()
	}
}

// choose replaces the current scenario or free play with `next`. Like the other command methods below, it runs on
// the runner's goroutine.

func (c *runner) choose(next choice) error {
	c.chosen, c.replaced = next, true
	return nil
}

func (c *runner) nextStep() error {
	if c.progress == nil || !c.progress.Waits {
		return errors.New("no step of a scenario waits")
	}
	c.progress.Waits = false
	return nil
}

func (c *runner) setSpeed(to speed) error {
	if err := c.isFree(); err != nil {
		return err
	}
	c.speed = to
	return nil
}

func (c *runner) act(a labcluster.Action) error {
	if err := c.isFree(); err != nil {
		return err
	}
	return c.lab.do(a)
}

func (c *runner) isFree() error {
	switch {
	case c.progress != nil:
		return errors.New("a scenario has the brokers: go back to free play first")
	case c.problem != "":
		return errors.New(c.problem + ": start again")
	case !c.lab.events.open:
		return errors.New("the brokers are still starting")
	}
	return nil
}
