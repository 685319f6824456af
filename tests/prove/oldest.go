package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"time"
)

// proveOldest implements the flag -oldest. Until the time budget is spent, it runs randomized cluster simulations
// with new seeds, some fuzz targets, and then the promises (tested guarantees) whose results are oldest.
func (o options) proveOldest(ctx context.Context, p *proof, rows page, env []string, w io.Writer) error {
	ctx, cancel := context.WithDeadline(ctx, p.began.Add(time.Duration(o.budget)-stopGrace))
	defer cancel()
	if os.Getenv("HOLDFAST_RIG_SEED") == "" { // Use a new seed, so that even runs with small counts try new fault schedules.
		env = append(env, fmt.Sprint("HOLDFAST_RIG_SEED=", p.began.Unix()))
	}
	run := aloud(w)
	worlds, others := o.planTurns(rows, rows.oldestFirst(commitTimes()), env...)
	takeTurns(ctx, worlds, o.lanes, o.budget.turn(), run)
	fuzzed, err := fuzz(ctx, o.budget, run)
	takeTurns(ctx, others, o.lanes, o.budget.turn(), run)
	for _, t := range slices.Concat(worlds, fuzzed, others) {
		if t.status == notBegun {
			continue
		}
		for _, r := range t.runs {
			p.runs = append(p.runs, *r)
		}
		if t.promise.text != "" {
			rows.renew(t, *p)
			fmt.Fprintf(w, "== %s: %s\n", statusTexts[t.status], t.promise.text)
		}
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return errInterrupted
	}
	return err
}

var statusTexts = map[turnStatus]string{
	finished:    "tried",
	outOfBudget: "cut off by the end of the run",
	tooLong:     "too long for a turn; the next one has small counts, and make prove has no limit",
}

// commitTimes returns a function that gives a commit's Unix time. A commit that this clone lacks gets 0, and so
// counts as the oldest.
func commitTimes() func(commit string) int64 {
	known := map[string]int64{"": 0}
	return func(commit string) int64 {
		if _, ok := known[commit]; !ok {
			said, _ := git("log", "-1", "--format=%ct", "--end-of-options", commit, "--")
			known[commit], _ = strconv.ParseInt(said, 10, 64)
		}
		return known[commit]
	}
}
