package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// runOldest runs the worlds, some fuzz targets, and then the other suites in order, until the time is spent.
func (r *runner) runOldest(ctx context.Context, jobs []*job, o options, began time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, began.Add(o.within-stopGrace))
	defer cancel()
	var worlds, others []*job
	for _, j := range jobs {
		if j.runs[0].suite.lasting != nil {
			worlds = append(worlds, j)
		} else {
			others = append(others, j)
		}
	}
	schedule(ctx, worlds, 1, r.runJob)
	err := r.fuzz(ctx, o.within/10)
	tooLong := takeTurns(ctx, others, o.lanes, r.runJob)
	return errors.Join(err, r.store.update(func(all results) { all.markCutOff(tooLong) }))
}

// takeTurns runs suites until the deadline of ctx. It returns those that had half of the time and did not finish,
// because they would hold up the others in every run.
func takeTurns(ctx context.Context, jobs []*job, lanes int, runJob func(context.Context, *job)) (tooLong []string) {
	began := time.Now()
	schedule(ctx, jobs, lanes, runJob)
	for _, j := range jobs {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) && j.interruptedAfter > time.Since(began)/2 {
			tooLong = append(tooLong, j.name)
		}
	}
	return tooLong
}

func (all results) markCutOff(names []string) {
	for _, name := range names {
		r := all.suites[name]
		r.CutOff = time.Now().UTC().Truncate(time.Second)
		all.suites[name] = r
	}
}

// lastTurn returns the time by which -oldest orders a suite. A suite that has failed or never run goes first.
func (r record) lastTurn() time.Time {
	switch {
	case r.CutOff.After(r.Date):
		return r.CutOff
	case r.Status == failed:
		return time.Time{}
	}
	return r.Date
}

// simWorlds returns the environment variable that selects as many simulated clusters as a two-core machine runs in
// d. It selects at least 20, so that averages over them are meaningful.
func simWorlds(d time.Duration) string {
	return fmt.Sprint("HOLDFAST_RIG_ROUNDS=", max(20, int(2*d.Seconds())))
}

func realWorlds(d time.Duration) string { return fmt.Sprint("HOLDFAST_WORLDS_FOR=", d) }
