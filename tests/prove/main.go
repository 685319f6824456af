// Command prove runs the rigs. It writes what each test found to bin/proof/report.md, and
// after a full run the promises that hold to docs/reference/proof.md.
//
//	go run ./tests/prove                       full counts of every suite
//	go run ./tests/prove -only kill9,restart   full counts of some
//	go run ./tests/prove -ci                   small counts
//	go run ./tests/prove -rest                 a full run of what has not passed on this commit yet
//
// With changes on top of the commit, -rest takes what has passed on it, runs the others
// with the changes, and says so: a proof is of a commit or its parent.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"holdfast/tests/harness/rig"
)

// options of the command line.
type options struct {
	ci    bool
	only  []string
	out   string
	skip  []string // suites that a full run leaves out
	small []string // suites with small counts in a full run
	lanes int      // suites side by side
	rest  bool     // run only what has not passed with full counts on this commit
}

// runs reports whether the options choose the suite.
func (o options) runs(s suite) bool {
	if len(o.only) > 0 {
		return slices.Contains(o.only, s.name)
	}
	return !slices.Contains(o.skip, s.name) && (!o.ci || s.ci != 0)
}

func main() {
	var o options
	flag.BoolVar(&o.ci, "ci", false, "small counts, and print only")
	small := flag.String("small", "", "comma-separated suites that run with small counts in a full run; the file says so")
	skip := flag.String("skip", "", "comma-separated suites that a full run leaves out; the file says so")
	only := flag.String("only", "", "comma-separated suites: "+names())
	flag.BoolVar(&o.rest, "rest", false, "of a full run, only what has not passed with full counts on this commit yet")
	flag.IntVar(&o.lanes, "lanes", 3, "suites side by side, but those that measure time")
	flag.StringVar(&o.out, "out", "docs/reference/proof.md", "file for a full run of every suite, below the repository's root")
	flag.Parse()
	if *only != "" {
		o.only = strings.Split(*only, ",")
	}
	if *skip != "" {
		o.skip = strings.Split(*skip, ",")
	}
	if *small != "" {
		o.small = strings.Split(*small, ",")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := prove(ctx, o, os.Stdout)
	stop()
	rig.RemoveBuilds()
	if err != nil {
		fmt.Fprintln(os.Stderr, "prove:", err)
		os.Exit(1)
	}
}

// prove runs what was asked for and writes the proof.
func prove(ctx context.Context, o options, w io.Writer) error {
	for _, name := range slices.Concat(o.only, o.small, o.skip) {
		if !slices.ContainsFunc(suites, func(s suite) bool { return s.name == name }) {
			return fmt.Errorf("no suite is called %q", name)
		}
	}
	p := proof{began: time.Now(), commit: commit(), machine: machine()}
	var built [2]string
	for i, tags := range []string{"", "faults"} {
		path, err := rig.Build("./cmd/holdfast", tags)
		if err != nil {
			return err
		}
		built[i] = path
	}
	now := p.commit
	base, changed := strings.CutSuffix(now, withChanges)
	if o.rest {
		p.commit = base
	}
	var chosen, all []*outcome // what is run, and what the proof tells of
	for i, s := range suites {
		if slices.Contains(o.skip, s.name) {
			p.absent = append(p.absent, s.name)
		}
		if !o.runs(s) {
			continue
		}
		if r := recalled(base, s); o.rest && r != nil {
			all = append(all, r)
			continue
		}
		s.env = append(slices.Clone(s.env), "HOLDFAST_RIG_BINARY="+built[0], "HOLDFAST_RIG_FAULTY="+built[1], portsOf(i))
		r := &outcome{suite: s, small: o.ci || slices.Contains(o.small, s.name), commit: now, onTop: o.rest && changed}
		chosen, all = append(chosen, r), append(all, r)
	}
	runAll(ctx, chosen, o.lanes, w)
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	var failed []string
	for _, r := range all {
		p.runs = append(p.runs, *r)
		if r.err != nil {
			failed = append(failed, r.suite.name)
		}
	}
	p.took = time.Since(p.began)
	if err := writeBelowRoot(reportName, p.report()); err != nil {
		return err
	}
	fmt.Fprintf(w, "\n%swrote %s\n", p.report(), reportName)
	if !o.ci && len(o.only) == 0 {
		if err := writeBelowRoot(o.out, p.page()); err != nil {
			return err
		}
		fmt.Fprintf(w, "wrote %s\n", o.out)
	}
	if len(failed) > 0 {
		return fmt.Errorf("failed: %s", strings.Join(failed, ", "))
	}
	return nil
}

func writeBelowRoot(name, text string) error {
	path := filepath.Join(rig.Root(), name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(text), 0o644)
}

// outcome is what one suite did.
type outcome struct {
	suite   suite
	small   bool   // with small counts
	commit  string // that it is run on
	earlier bool   // by another command, see kept
	onTop   bool   // with the changes that are to become the next commit
	began   time.Time
	results []rig.Result
	passed  int
	failed  int
	skipped int
	took    time.Duration
	err     error
}

// event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
}

// run is one go test, whose output is passed on.
func (o *outcome) run(ctx context.Context, w io.Writer) {
	began := time.Now()
	o.began = began
	defer func() {
		o.took = time.Since(began)
		if err := o.keep(o.commit); err != nil {
			fmt.Fprintf(w, "%s counts for this run only: %v\n", o.suite.name, err)
		}
	}()
	s, limit := o.suite, o.suite.full
	if o.small {
		limit = s.ci
	}
	results, err := os.CreateTemp("", "holdfast-results-")
	if err != nil {
		o.err = err
		return
	}
	results.Close()
	defer os.Remove(results.Name())
	args := []string{"test", "-json", "-count", "1", "-tags", s.tags, "-timeout", limit.String()}
	if s.parallel > 0 {
		args = append(args, "-parallel", strconv.Itoa(s.parallel))
	}
	cmd := exec.CommandContext(ctx, "go", append(append(args, s.args...), s.pkg)...)
	// The whole group, so that the test binary ends too; its brokers die with it.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGINT) }
	cmd.WaitDelay = time.Minute
	cmd.Dir = rig.Root()
	cells := results.Name() + ".compat"
	defer os.Remove(cells)
	cmd.Env = append(os.Environ(), "HOLDFAST_RIG_RESULTS="+results.Name(), "HOLDFAST_COMPAT_RESULTS="+cells)
	cmd.Env = append(cmd.Env, s.env...)
	if !o.small && !s.once {
		cmd.Env = append(cmd.Env, "HOLDFAST_RIG_FULL=1")
	}
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		o.err = err
		return
	}
	cmd.Stderr = cmd.Stdout
	fmt.Fprintf(w, "== %s: %s\n", s.name, strings.Join(cmd.Args, " "))
	if o.err = cmd.Start(); o.err != nil {
		return
	}
	o.count(pipe, w, s.name != "unit")
	o.err = cmd.Wait()
	o.results = readResults(results.Name())
	if s.name == "compat" && !o.small {
		if err := writeCompatibility(cells, began); err != nil && o.err == nil {
			o.err = err
		}
	}
}

// count reads the events. Without verbose only packages are shown, and all that a test said
// that has failed.
func (o *outcome) count(r io.Reader, w io.Writer, verbose bool) {
	said := map[string]string{}
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var e event
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			fmt.Fprintln(w, lines.Text())
			continue
		}
		test := e.Package + "/" + e.Test
		switch {
		case e.Action == "output" && (verbose || e.Test == ""):
			fmt.Fprint(w, e.Output)
		case e.Action == "output":
			said[test] += e.Output
			continue
		case e.Test == "":
		case e.Action == "pass":
			o.passed++
		case e.Action == "fail":
			o.failed++
			fmt.Fprint(w, said[test])
		case e.Action == "skip":
			o.skipped++
		}
		delete(said, test)
	}
	_, _ = io.Copy(io.Discard, r) // a line above the scanner's limit must not stop the test
}

func readResults(path string) []rig.Result {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil
	}
	var out []rig.Result
	for line := range strings.Lines(string(b)) {
		var r rig.Result
		if json.Unmarshal([]byte(line), &r) == nil {
			out = append(out, r)
		}
	}
	return out
}
