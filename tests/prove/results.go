package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"holdfast/tests/harness/rig"
)

// dataDir has the files with the results, below the repository's root.
const dataDir = "tests/prove"

// These are the values of record.Status.
const (
	passed     = "passed"
	failed     = "failed"
	incomplete = "incomplete" // No test failed, but some did not run.
)

// record is the last result of a promise or suite. The zero value means that it has not run.
type record struct {
	Status   string   `json:"status,omitempty"`
	Problems []string `json:"problems,omitempty"`
	Size     size     `json:"size,omitempty"`
	source
	Production bool      `json:"production,omitempty"`
	Date       time.Time `json:"date,omitzero"`
	Seconds    int       `json:"seconds,omitempty"`
	Overrides  []string  `json:"overrides,omitempty"`
	// CutOff is when a suite last proved too long for -oldest. It then gets small counts until its next full run.
	CutOff time.Time  `json:"cutOff,omitzero"`
	Runs   []savedRun `json:"runs,omitempty"`
	// Notes replaces Runs if a suite's result was put together from separate runs of its tests. The commit is then
	// the oldest of them, and the size the smallest.
	Notes []string `json:"notes,omitempty"`
}

type savedRun struct {
	Part    string       `json:"part,omitempty"`
	Passed  int          `json:"passed"`
	Skipped int          `json:"skipped"`
	Results []rig.Result `json:"results,omitempty"`
}

func (r record) hasPassed() bool { return r.Status == passed && !r.Uncommitted }

// results holds the records by name.
type results struct{ promises, suites map[string]record }

// of returns the record of a promise. A result of other tests or rounds than the promise now has does not count.
func (all results) of(p promise) record {
	r := all.promises[p.name]
	if !slices.EqualFunc(r.Runs, p.parts, func(saved savedRun, x part) bool { return saved.Part == x.id() }) {
		return record{}
	}
	return r
}

// put replaces a job's record. A suite's failure stays until the suite passes a run that tests at least as much.
func (all results) put(j *job, r record) {
	if j.promise != nil {
		all.promises[j.name] = r
		return
	}
	last := all.suites[j.name]
	testsLess := r.Status == incomplete || r.Size.rank() < last.Size.rank() ||
		len(r.Overrides) > 0 && !slices.Equal(r.Overrides, last.Overrides)
	if last.Status == failed && testsLess {
		return
	}
	if r.Size != full {
		r.CutOff = last.CutOff
	}
	all.suites[j.name] = r
}

// check returns an error that lists the results which block a release of the product code.
func (all results) check(product string, w io.Writer) error {
	var lines, blocking []string
	block := func(name, why string) { lines, blocking = append(lines, name+": "+why), append(blocking, name) }
	for _, p := range promises {
		switch r := all.of(p); {
		case r.Status == "":
			block(p.name, "not run")
		case r.Status != passed:
			block(p.name, strings.Join(r.Problems, "; "))
		case r.Uncommitted:
			block(p.name, "ran with uncommitted changes")
		case r.Product != product:
			block(p.name, "the product code has changed since "+r.Commit)
		}
	}
	for _, s := range suites {
		if r := all.suites[s.name]; r.Status == failed {
			block(s.name, strings.Join(r.Problems, "; "))
		} else if r.Status != passed {
			fmt.Fprintf(w, "The suite %s has no complete result. That does not block a release.\n", s.name)
		}
	}
	if len(blocking) > 0 {
		return fmt.Errorf("these results block a release:\n  %s\nFix what has failed, and run: make prove PROVEFLAGS='-only %s'",
			strings.Join(lines, "\n  "), strings.Join(blocking, ","))
	}
	fmt.Fprintf(w, "All %d promises have passed on this product code, and no suite's last result is a failure.\n", len(promises))
	return nil
}

// store reads and writes the results and the page in a working tree.
type store struct{ root, page string }

func (all *results) files() map[string]*map[string]record {
	return map[string]*map[string]record{dataDir + "/promises.json": &all.promises, dataDir + "/suites.json": &all.suites}
}

func (s store) load() (all results, err error) {
	for name, records := range all.files() {
		data, err := os.ReadFile(filepath.Join(s.root, name))
		if err == nil {
			err = json.Unmarshal(data, records)
		}
		if err != nil {
			return all, fmt.Errorf("read the results in %s: %w", name, err)
		}
	}
	return all, nil
}

// update reads the results again, because another process may have added some, changes them, and writes the page.
func (s store) update(change func(results)) error {
	return s.locked(func() error {
		all, err := s.load()
		if err != nil {
			return err
		}
		change(all)
		for name, records := range all.files() {
			data, err := json.MarshalIndent(records, "", "  ")
			if err == nil {
				err = s.write(name, string(data)+"\n")
			}
			if err != nil {
				return err
			}
		}
		return s.write(s.page, all.page())
	})
}

// locked calls f while no other job or process changes the results.
func (s store) locked(f func() error) error {
	dir, err := os.Open(filepath.Join(s.root, dataDir))
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX); err != nil {
		return fmt.Errorf("lock %s: %w", dataDir, err)
	}
	return f()
}

// write replaces a file atomically.
func (s store) write(name, text string) error {
	path := filepath.Join(s.root, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path+".new", []byte(text), 0o644)); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}
