//go:build rig

package visits_test

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	few, many = 10, 10_000
	rounds    = 200
	// A block of code fails the test if it exceeds both limits. moreMax is how many more times it may run per round
	// with `many` partitions than with `few`. factorMax allows for the comparisons of topic lookups, which grow with
	// the logarithm of the number of topics.
	moreMax   = many * 3 / 5
	factorMax = 3
)

// counted lists the instrumented packages, which serve requests and maintain the metadata.
var counted = []string{"serving/admin", "serving/api", "serving/server", "serving/session", "coordinator/groupsvc", "coordinator/group",
	"cluster/controller", "cluster/lifecycle", "cluster/meta", "cluster/quorum", "cluster/healthcheck"}

func TestRequestsLeaveIdlePartitionsAlone(t *testing.T) {
	program := filepath.Join(t.TempDir(), "brokers")
	packages := "holdfast/internal/" + strings.Join(counted, ",holdfast/internal/")
	build := exec.Command("go", "test", "-c", "-vet=off", "-covermode=atomic", "-coverpkg="+packages,
		"-o", program, "holdfast/tests/brokers/cluster")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	before, after := count(t, program, few), count(t, program, many)
	if slices.Max(slices.Collect(maps.Values(before))) < rounds {
		t.Fatal("nothing was counted")
	}
	most := 0
	for _, place := range slices.Sorted(maps.Keys(after)) {
		more := (after[place] - before[place]) / rounds
		if most = max(most, more); more > moreMax && after[place] > factorMax*before[place] {
			t.Errorf("%s runs %d times more in each round with %d idle partitions than with %d", place, more, many, few)
		}
	}
	t.Logf("no block runs more than %d times more in a round", most)
}

// count returns how often each block of code ran during the rounds.
func count(t *testing.T, program string, partitions int) map[string]int {
	t.Helper()
	counts, profile := t.TempDir(), filepath.Join(t.TempDir(), "profile")
	run := exec.Command(program, "-test.run", "^TestRequestsBesideIdlePartitions$")
	run.Env = append(os.Environ(), fmt.Sprintf("HOLDFAST_ASKED=%d %d %q", partitions, rounds, counts))
	for _, c := range []*exec.Cmd{run, exec.Command("go", "tool", "covdata", "textfmt", "-i", counts, "-o", profile)} {
		if out, err := c.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	text, err := os.ReadFile(profile)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]int{}
	for line := range strings.Lines(string(text)) {
		var place string
		var statements, n int
		// The profile's first line has the coverage mode and does not parse.
		if _, err := fmt.Sscan(line, &place, &statements, &n); err == nil {
			all[place] = n
		}
	}
	return all
}
