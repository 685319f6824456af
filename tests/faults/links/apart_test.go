//go:build rig

package links_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"holdfast/tests/harness/netns"
	"holdfast/tests/harness/rig"
)

// outcomeVariable is the environment variable that is set in the child process of a test case. It names the file
// for the case's outcome.
const outcomeVariable = "HOLDFAST_RIG_LINKS_OUTCOME"

func TestMain(m *testing.M) {
	if os.Getenv(outcomeVariable) != "" {
		os.Exit(m.Run())
	}
	os.Exit(rig.Main(m))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// outcome is the result of one test case.
type outcome struct {
	Result rig.Result
	// Resumed is the time from the fault until a new client has written. Health is the longest time that `cluster
	// health` took.
	Resumed, Health time.Duration
	Stopped         bool // `cluster can-stop` allowed stopping a broker
}

// series collects the cases of one test and records their combined result.
type series struct {
	t        *testing.T
	mu       sync.Mutex
	outcomes []outcome
}

func newSeries(t *testing.T, what string) *series {
	t.Parallel()
	s, began := &series{t: t}, time.Now()
	if os.Getenv(outcomeVariable) != "" {
		return s
	}
	requireNamespaces(t)
	t.Cleanup(func() {
		sum := s.sum()
		sum.What, sum.Seconds = what, time.Since(began).Seconds()
		rig.Record(t, sum)
	})
	return s
}

func requireNamespaces(t *testing.T) {
	t.Helper()
	netns.Require(t, "nft add table ip faults")
	if _, err := exec.LookPath("kcat"); err != nil {
		rig.Missing(t, "kcat", err.Error())
	}
}

// run runs a case in parallel with the others, by starting the test binary again in a new network namespace for
// that case alone.
func (s *series) run(name string, play func(*testing.T) outcome) {
	s.t.Run(name, func(t *testing.T) {
		if path := os.Getenv(outcomeVariable); path != "" {
			text, err := json.Marshal(play(t))
			must(t, err)
			must(t, os.WriteFile(path, text, 0o600))
			return
		}
		t.Parallel()
		path := filepath.Join(t.TempDir(), "outcome")
		cmd := netns.Rerun(t, 15*time.Minute)
		cmd.Env = append(cmd.Env, outcomeVariable+"="+path)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		text, err := os.ReadFile(path)
		must(t, err)
		var o outcome
		must(t, json.Unmarshal(text, &o))
		if o.Resumed > 0 {
			t.Logf("writes go on after %.1f s, health takes %.1f s, a stop is allowed: %v",
				o.Resumed.Seconds(), o.Health.Seconds(), o.Stopped)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.outcomes = append(s.outcomes, o)
	})
}

func (s *series) sum() (sum rig.Result) {
	var resumed []time.Duration
	for _, o := range s.outcomes {
		sum.Rounds++
		sum.Sent += o.Result.Sent
		sum.Acknowledged += o.Result.Acknowledged
		sum.Lost += o.Result.Lost
		sum.Duplicated += o.Result.Duplicated
		sum.Other += o.Result.Other
		if o.Resumed > 0 {
			resumed = append(resumed, o.Resumed)
		}
	}
	if slices.Sort(resumed); len(resumed) > 0 {
		sum.Figures = fmt.Sprintf("in %d network faults, %d writes were lost, and a new producer could write after %.1f s "+
			"(median) and %.1f s (worst case)",
			len(resumed), sum.Lost, resumed[len(resumed)/2].Seconds(), resumed[len(resumed)-1].Seconds())
	}
	return sum
}
