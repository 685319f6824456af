package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A run with -oldest tries one promise in each turn. The page is all that it remembers: the last cell of a row gets these marks.
const (
	inTurn      = ", in turn"
	smallCounts = ", small counts"
	cutOffAt    = ", *cut off at " // and a commit: there, the row's tests have outlasted a whole turn
)

// budget is the time of a run with -oldest.
type budget time.Duration

// share is what each kind of world gets, and fuzzing.
func (b budget) share() time.Duration { return time.Duration(b) / 10 }

// turn is the most that one promise gets, so that it cannot keep the others waiting.
func (b budget) turn() time.Duration { return time.Duration(b) / 3 }

// turnDivisor: a turn makes one in so many of the rounds of a full run, unless its suite has a divisor.
const turnDivisor = 5

// leadingSuites go first until one of their rows has had a turn: CI runs nothing of them.
var leadingSuites = []string{"mirror", "cluster-tls", "disks"}

// ending is how far a turn has come.
type ending int

const (
	notBegun ending = iota
	finished
	outOfBudget // the run has ended; the promise stays the oldest
	tooLong     // it has had a whole turn
)

// turn is one promise, whose suites run one after the other.
type turn struct {
	promise promise
	runs    []*outcome
	ending  ending
}

// lastTried is the commit from which the age of a row counts. It is empty for a row that shows nothing yet.
func (r row) lastTried() string {
	if _, mark, ok := strings.Cut(r.run, cutOffAt); ok {
		commit, _, _ := strings.Cut(mark, "*")
		return commit
	}
	if !r.holds() {
		return ""
	}
	commit, _, _ := strings.Cut(r.run, ",")
	return commit
}

// needsSmallCounts reports whether a turn was once too short for the row. That holds until a full run replaces it.
func (r row) needsSmallCounts() bool {
	return strings.Contains(r.run, cutOffAt) || strings.Contains(r.run, inTurn+smallCounts)
}

// oldestFirst orders the promises by the times of their commits.
func (p page) oldestFirst(timeOf func(commit string) int64) []promise {
	order := slices.Clone(promises)
	slices.SortStableFunc(order, func(a, b promise) int {
		return cmp.Compare(timeOf(p[a.text].lastTried()), timeOf(p[b.text].lastTried()))
	})
	for _, name := range slices.Backward(leadingSuites) {
		hadTurn := slices.ContainsFunc(order, func(x promise) bool {
			return x.needs(name) && (strings.Contains(p[x.text].run, inTurn) || p[x.text].needsSmallCounts())
		})
		if i := slices.IndexFunc(order, func(x promise) bool { return x.needs(name) }); !hadTurn {
			leading := order[i]
			order = slices.Insert(slices.Delete(order, i, i+1), 0, leading)
		}
	}
	return order
}

// planTurns has a turn for each promise whose suites the options choose: the worlds, which every run has, and the others.
func (o options) planTurns(rows page, order []promise, env ...string) (worlds, others []*turn) {
	for _, p := range order {
		t := &turn{promise: p, runs: o.plan([]promise{p}, env...)}
		if len(t.runs) < len(strings.Split(p.suites, ",")) {
			continue
		}
		for _, run := range t.runs {
			run.small = run.small || run.suite.long || rows[p.text].needsSmallCounts()
			run.suite.env = append(run.suite.env, fmt.Sprint("HOLDFAST_RIG_DIVISOR=", cmp.Or(run.suite.divisor, turnDivisor)))
		}
		if p.lasting == nil {
			others = append(others, t)
			continue
		}
		for _, run := range t.runs {
			run.suite.alone, run.small = true, false
			run.suite.env = append(run.suite.env, p.lasting(o.budget.share()))
		}
		worlds = append(worlds, t)
	}
	return worlds, others
}

func (t *turn) isAlone() bool {
	return slices.ContainsFunc(t.runs, func(o *outcome) bool { return o.suite.alone })
}

// disturbs reports whether two turns must not run side by side. A suite has its ports only once.
func (t *turn) disturbs(other *turn) bool {
	return t.isAlone() || other.isAlone() || slices.ContainsFunc(t.runs, func(o *outcome) bool { return other.promise.needs(o.suite.name) })
}

// nextTurn is the first that can run beside those that do, or -1. None overtakes a turn that waits to be alone.
func nextTurn(waiting, running []*turn) int {
	for i, t := range waiting {
		if !slices.ContainsFunc(running, t.disturbs) {
			return i
		}
		if t.isAlone() {
			break
		}
	}
	return -1
}

// takeTurns runs turns in their order, so many side by side, until ctx ends.
func takeTurns(ctx context.Context, turns []*turn, lanes int, limit time.Duration, run func(context.Context, *outcome)) {
	waiting, ended := slices.Clone(turns), make(chan *turn)
	var running []*turn
	for {
		if i := nextTurn(waiting, running); i >= 0 && len(running) < max(lanes, 1) && ctx.Err() == nil {
			t := waiting[i]
			waiting, running = slices.Delete(waiting, i, i+1), append(running, t)
			go func() {
				t.take(ctx, limit, run)
				ended <- t
			}()
			continue
		}
		if len(running) == 0 {
			return
		}
		i := slices.Index(running, <-ended)
		running = slices.Delete(running, i, i+1)
	}
}

var errTooLong = errors.New("the turn is over")

func (t *turn) take(ctx context.Context, limit time.Duration, run func(context.Context, *outcome)) {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errTooLong)
	defer cancel()
	for i, o := range t.runs {
		run(ctx, o)
		if ctx.Err() == nil {
			continue
		}
		o.forgetUnfinished()
		t.runs, t.ending = t.runs[:i+1], outOfBudget
		if errors.Is(context.Cause(ctx), errTooLong) {
			t.ending = tooLong
		}
		return
	}
	t.ending = finished
}

// forgetUnfinished keeps of a suite that was cut off only the tests that had ended.
func (o *outcome) forgetUnfinished() {
	o.cutOff, o.err = true, nil
	for test, end := range o.ends {
		if end != passed && end != skipped && end != failed {
			delete(o.ends, test)
		}
	}
	if o.failed > 0 {
		o.err = errors.New("a test had failed before it was cut off")
	}
}

func (t *turn) hasFailed() bool {
	return slices.ContainsFunc(t.runs, func(o *outcome) bool { return o.err != nil })
}

// renew writes what a turn has shown. One that was cut off has shown nothing, unless a test had failed by then.
func (p page) renew(t *turn, got proof) {
	r := cmp.Or(p[t.promise.text], row{result: notRun, run: "-"})
	switch {
	case t.ending == finished:
		got.runs = nil
		for _, o := range t.runs {
			got.runs = append(got.runs, *o)
		}
		p.update([]promise{t.promise}, got)
	case t.hasFailed():
		p[t.promise.text] = row{result: failure + ": before its turn was cut off", run: got.stamp()}
	case t.ending == tooLong:
		r.run, _, _ = strings.Cut(r.run, cutOffAt)
		r.run += cutOffAt + strings.TrimSuffix(got.commit, withChanges) + "*"
		p[t.promise.text] = r
	}
}
