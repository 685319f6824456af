package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast/tests/harness/rig"
)

// logDir has the output of each job's last run, below the repository's root.
const logDir = "bin/proof"

// runner runs jobs, and saves the result of each as soon as it has ended.
type runner struct {
	store  store
	saves  bool
	source source
	env    []string // Every test gets these variables.

	mu      sync.Mutex
	out     io.Writer
	summary []string
	err     error
}

func (r *runner) runJob(ctx context.Context, j *job) {
	began, logName := time.Now(), filepath.Join(logDir, j.name+".log")
	r.mu.Lock()
	fmt.Fprintf(r.out, "== %s: started; its output goes to %s\n", j.name, logName)
	r.mu.Unlock()
	output, err := r.execute(ctx, j, filepath.Join(r.store.root, logName))
	got := j.judge()
	got.source, got.Date, got.Seconds = r.source, began.UTC().Truncate(time.Second), int(time.Since(began).Seconds())
	switch {
	case ctx.Err() != nil && got.Status != failed:
		j.interruptedAfter, got.Status, got.Problems = time.Since(began), "interrupted", nil
	case err == nil && r.saves:
		err = r.store.update(func(all results) { all.put(j, got) })
	}
	if got.Status == failed || got.Status == incomplete && (j.promise != nil || j.runs[0].foundNoTest()) {
		err = errors.Join(err, errors.New(strings.Join(got.Problems, "; ")))
	}
	line := fmt.Sprintf("== %s: %s after %d s\n", j.name, got.Status, got.Seconds)
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprint(r.out, output, line)
	r.summary = append(r.summary, line)
	if err != nil {
		r.err = errors.Join(r.err, fmt.Errorf("%s: %w (see %s)", j.name, err, logName))
	}
}

// execute runs the job's tests and returns their output. A failed test is no error.
func (r *runner) execute(ctx context.Context, j *job, logPath string) (string, error) {
	if err := os.MkdirAll(filepath.Dir(logPath), 0o755); err != nil {
		return "", err
	}
	log, err := os.Create(logPath)
	if err != nil {
		return "", err
	}
	defer log.Close()
	ports, reservation, err := reservePorts()
	if err != nil {
		return "", err
	}
	defer reservation.Close()
	inherited, overrides := splitEnvironment()
	var output strings.Builder
	for _, x := range j.runs {
		if j.promise == nil {
			x.overrides = overrides
		}
		x.execute(ctx, slices.Concat(inherited, x.overrides, r.env, []string{ports}), io.MultiWriter(&output, log))
		if slices.Contains(clientSuites, j.name) && x.size != small && ctx.Err() == nil {
			x.err = errors.Join(x.err, r.writeCompatibility(x))
		}
	}
	return output.String(), nil
}

// splitEnvironment separates the caller's variables that can change what the tests check from all others. A promise
// runs without those overrides, and the result of a suite lists them.
func splitEnvironment() (inherited, overrides []string) {
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		startsWith := func(prefix string) bool { return strings.HasPrefix(name, "HOLDFAST_"+prefix) }
		if slices.ContainsFunc([]string{"RIG_", "COMPAT_", "FAILOVER_", "HEALTHY_", "WORLDS", "FAULT"}, startsWith) &&
			!slices.ContainsFunc([]string{"RIG_SEED", "RIG_BINARY", "RIG_FAULTY", "RIG_DIST", "RIG_PORTS"}, startsWith) {
			overrides = append(overrides, entry)
		} else {
			inherited = append(inherited, entry)
		}
	}
	return inherited, overrides
}

// reservePorts returns the variable that gives a test a range of ports. Listening on the port before the range keeps
// other jobs out of it, including those of other processes.
func reservePorts() (variable string, reservation io.Closer, err error) {
	const count = 2000
	for first := rig.PortsFirst; first+count <= rig.PortsFirst+rig.PortsCount; first += count {
		if reservation, err = net.Listen("tcp", fmt.Sprint("127.0.0.1:", first)); err == nil {
			return fmt.Sprintf("%s=%d+%d", rig.PortsVariable, first+1, count-1), reservation, nil
		}
	}
	return "", nil, fmt.Errorf("no range of ports is free, so use fewer lanes: %w", err)
}

// judge returns the result of the job's runs.
func (j *job) judge() record {
	got := record{Status: passed, Size: j.runs[0].size, Overrides: j.runs[0].overrides, Production: j.promise != nil && !j.promise.loopback}
	var failures, gaps []string
	for i, x := range j.runs {
		saved := savedRun{Passed: len(x.passed), Skipped: len(x.skipped), Results: x.results}
		failures, gaps = append(failures, x.failures()...), append(gaps, x.gaps()...)
		if j.promise != nil {
			saved.Part, gaps = j.promise.parts[i].id(), append(gaps, j.promise.parts[i].gaps(x)...)
		}
		got.Runs = append(got.Runs, saved)
	}
	if len(failures) > 0 {
		got.Status, got.Problems = failed, failures
	} else if len(gaps) > 0 {
		got.Status, got.Problems = incomplete, gaps
	}
	return got
}
