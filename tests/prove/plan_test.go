package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/tests/harness/rig"
)

func TestNoFlagOrVariableShortensAPromise(t *testing.T) {
	jobs := options{only: []string{"upgrade", "mirror"}, small: []string{everySuite}}.plan(results{}, "")
	if len(jobs) != 2 || jobs[0].runs[0].size != full || jobs[1].runs[0].size != small {
		t.Error("want the promise at full size, and the suite with small counts")
	}
	t.Setenv("HOLDFAST_FAILOVER_FAULTS", "leader")
	t.Setenv("HOLDFAST_RIG_SEED", "7")
	inherited, overrides := splitEnvironment()
	if slices.Contains(inherited, "HOLDFAST_FAILOVER_FAULTS=leader") || !slices.Contains(inherited, "HOLDFAST_RIG_SEED=7") {
		t.Errorf("the overrides are %q", overrides)
	}
}

func TestEverySuiteGetsATurnBesideSuitesThatAreTooLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var running []*job
		all, most := noResults(), 0
		runJob := func(ctx context.Context, j *job) {
			mu.Lock()
			running = append(running, j)
			most = max(most, len(running))
			if len(running) > 1 && slices.ContainsFunc(running, func(x *job) bool { return x.alone }) {
				t.Errorf("%s runs beside %s", j.name, running[0].name)
			}
			mu.Unlock()
			began, lasts := time.Now(), 70*time.Second
			if j.name == "cuts" || j.name == "copier" && j.runs[0].size != small {
				lasts = time.Hour
			}
			select {
			case <-ctx.Done():
				j.interruptedAfter = time.Since(began)
			case <-time.After(lasts):
			}
			mu.Lock()
			defer mu.Unlock()
			running = slices.DeleteFunc(running, func(x *job) bool { return x == j })
			if ctx.Err() == nil {
				all.put(j, record{Status: passed, Size: j.runs[0].size, Date: began})
			}
		}
		for range 8 {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
			all.markCutOff(takeTurns(ctx, options{oldest: true}.plan(all, ""), 3, runJob))
			cancel()
		}
		for _, s := range suites {
			if r := all.suites[s.name]; r.hasPassed() == (s.name == "cuts") {
				t.Errorf("%s has %+v", s.name, r)
			}
		}
		if most != 3 {
			t.Errorf("%d suites ran at once, want 3", most)
		}
	})
}

func TestAFailureAfterAnInterruptDoesNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		events, w := io.Pipe()
		go func() {
			fmt.Fprintln(w, `{"Action":"fail","Test":"TestA"}`)
			<-time.After(2 * time.Minute)
			fmt.Fprintln(w, `{"Action":"fail","Test":"TestB"}`)
			w.CloseWithError(nil)
		}()
		var r run
		r.readEvents(untilDone(ctx, events), io.Discard)
		if !slices.Equal(r.failed, []string{"TestA"}) {
			t.Errorf("the failed tests are %q", r.failed)
		}
		<-time.After(2 * time.Minute)
	})
}

func TestFuzzing_TargetsTakeTurns(t *testing.T) {
	for last, want := range map[string]string{"./a FuzzA": "./a FuzzC", "./a FuzzB": "./a FuzzC", "./a FuzzC": "./a FuzzA"} {
		if got := planFuzzing([]string{"./a FuzzA", "./a FuzzC"}, last)[0].suite.name; got != want {
			t.Errorf("%s follows %s, want %s", got, last, want)
		}
	}
}

func TestFuzzing_FindsTheTargets(t *testing.T) {
	if _, err := git(rig.Root(), "rev-parse", "HEAD"); err != nil {
		t.Skip("this is no clone")
	}
	targets, err := fuzzTargets()
	if err != nil || !slices.Contains(targets, "./internal/security/awskeys FuzzParseKeys") {
		t.Errorf("%d targets, %v", len(targets), err)
	}
}
