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

// proveOldest runs new worlds, some fuzz targets and the promises with the oldest rows, until the budget is spent.
func (o options) proveOldest(ctx context.Context, p *proof, rows page, env []string, w io.Writer) error {
	ctx, cancel := context.WithDeadline(ctx, p.began.Add(time.Duration(o.budget)-stopGrace))
	defer cancel()
	if os.Getenv("HOLDFAST_RIG_SEED") == "" { // small counts get new plans too
		env = append(env, fmt.Sprint("HOLDFAST_RIG_SEED=", p.began.Unix()))
	}
	run := aloud(w)
	worlds, others := o.planTurns(rows, rows.oldestFirst(commitTimes()), env...)
	takeTurns(ctx, worlds, o.lanes, o.budget.turn(), run)
	fuzzed, err := fuzz(ctx, o.budget, run)
	takeTurns(ctx, others, o.lanes, o.budget.turn(), run)
	for _, t := range slices.Concat(worlds, fuzzed, others) {
		if t.ending == notBegun {
			continue
		}
		for _, r := range t.runs {
			p.runs = append(p.runs, *r)
		}
		if t.promise.text != "" {
			rows.renew(t, *p)
			fmt.Fprintf(w, "== %s: %s\n", endings[t.ending], t.promise.text)
		}
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return errInterrupted
	}
	return err
}

var endings = map[ending]string{
	finished:    "tried",
	outOfBudget: "cut off by the end of the run",
	tooLong:     "too long for a turn; the next one has small counts, and make prove has no limit",
}

// commitTimes tells when commits were made. One that this clone does not have is older than all.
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
