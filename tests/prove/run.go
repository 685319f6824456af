package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"holdfast/tests/harness/rig"
)

// size says how much the tests of a run do.
type size string

const (
	small   size = "small"   // The tests run as in CI, which leaves out some faults, clients and time limits.
	reduced size = "reduced" // The tests have the full pass criteria, and fewer rounds.
	full    size = "full"
)

func (s size) rank() int { return slices.Index([]size{small, reduced, full}, s) }

// stopGrace is how long tests may take to end after an interrupt.
const stopGrace = 15 * time.Second

// run is one call of go test, and its outcome.
type run struct {
	suite     suite
	size      size
	tests     string // The pattern for -run. It is empty for all tests of the suite.
	limit     time.Duration
	env       []string
	overrides []string

	passed, failed, skipped []string // These include subtests.
	results                 []rig.Result
	clientCells             []byte
	err                     error
}

// execute runs the tests. An interrupt is no failure, but the tests that failed before it are.
func (r *run) execute(ctx context.Context, env []string, w io.Writer) {
	if err := r.goTest(ctx, env, w); ctx.Err() == nil {
		r.err = err
	}
}

func (r *run) goTest(ctx context.Context, env []string, w io.Writer) error {
	dir, err := os.MkdirTemp("", "holdfast-results-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	s, resultsPath, cellsPath := r.suite, filepath.Join(dir, "results"), filepath.Join(dir, "cells")
	env = slices.Concat(env, s.env, r.env, []string{"HOLDFAST_RIG_RESULTS=" + resultsPath, "HOLDFAST_COMPAT_RESULTS=" + cellsPath})
	if r.size == small {
		s.target = cmp.Or(s.smallTarget, s.target)
	} else if !s.once {
		env = append(env, "HOLDFAST_RIG_FULL=1")
	}
	words := s.command(r.tests, r.limit)
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	// The interrupt goes to the process group, so that the test binary ends too. Its brokers die with it.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.Dir, cmd.Env, cmd.WaitDelay = rig.Root(), env, stopGrace
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stderr = cmd.Stdout
	fmt.Fprintf(w, "== %s: %s\n", s.name, strings.Join(slices.Concat(r.env, words), " "))
	if err := cmd.Start(); err != nil {
		return err
	}
	r.readEvents(untilDone(ctx, pipe), w)
	err = cmd.Wait()
	// Tests that report nothing create neither file.
	r.clientCells, _ = os.ReadFile(cellsPath)
	lines, _ := os.ReadFile(resultsPath)
	for line := range strings.Lines(string(lines)) {
		var result rig.Result
		err = cmp.Or(err, json.Unmarshal([]byte(line), &result))
		r.results = append(r.results, result)
	}
	return err
}

// untilDone returns a reader that ends with ctx, because tests that fail after an interrupt were made to fail.
func untilDone(ctx context.Context, pipe io.Reader) io.Reader {
	r, w := io.Pipe()
	stop := context.AfterFunc(ctx, func() { _ = w.Close() })
	go func() {
		defer stop()
		_, err := io.Copy(w, pipe)
		w.CloseWithError(err)
		_, _ = io.Copy(io.Discard, pipe) // go test removes its files only if it can finish its output.
	}()
	return r
}

// readEvents reads the output of go test -json, and prints it as text. A target of make has thousands of tests, so
// only the failed ones are printed.
func (r *run) readEvents(events io.Reader, w io.Writer) {
	held := map[string]string{}
	for lines := bufio.NewReader(events); ; {
		line, err := lines.ReadBytes('\n')
		var e struct{ Action, Package, Test, Output string }
		if json.Unmarshal(line, &e) != nil {
			e.Output = string(line)
		}
		// A test that reruns itself in a network namespace passes if the child skips. Only the output shows that.
		if rest, ok := strings.CutPrefix(strings.TrimSpace(e.Output), "--- SKIP: "); ok {
			r.skipped = append(r.skipped, strings.Fields(rest)[0])
		}
		switch key := e.Package + " " + e.Test; {
		case e.Test == "" || e.Output != "" && r.suite.target == "":
			fmt.Fprint(w, e.Output)
		case e.Action == "pass":
			r.passed = append(r.passed, e.Test)
			delete(held, key)
		case e.Action == "fail":
			r.failed = append(r.failed, e.Test)
			fmt.Fprint(w, held[key])
		default:
			held[key] += e.Output
		}
		if err != nil {
			return
		}
	}
}

func (r *run) failures() (list []string) {
	for _, test := range r.failed {
		list = append(list, test+" failed")
	}
	if len(list) == 0 && r.err != nil {
		list = append(list, fmt.Sprintf("the tests of %s ended with an error: %v", r.suite.name, r.err))
	}
	return list
}

// foundNoTest reports whether the run's pattern or tags matched no test. The go command counts that as a success.
func (r *run) foundNoTest() bool { return len(r.passed)+len(r.failed)+len(r.skipped) == 0 }

// gaps lists the reasons why a run without failures has still not passed.
func (r *run) gaps() (list []string) {
	for _, result := range r.results {
		if result.NotShown != "" {
			list = append(list, result.Test+" could not run: "+result.NotShown)
		}
	}
	if len(r.passed) == 0 {
		list = append(list, "no test of "+r.suite.name+" ran")
	}
	return list
}
