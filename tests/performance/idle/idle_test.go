//go:build rig

package idle_test

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	few, many = 10, 5000
	// visitsMax is how many times per hour a block of code may run for an idle partition. Every second the broker
	// inspects a few directories, each with a handful of files, and every five minutes it checks each log's
	// retention.
	visitsMax = 100
)

// The test runs in-memory brokers with coverage counters, and limits how often any block of code runs per idle
// partition.
func TestIdlePartitionsAreLeftAlone(t *testing.T) {
	program := filepath.Join(t.TempDir(), "brokers")
	build := exec.Command("go", "test", "-c", "-covermode=atomic", "-coverpkg=holdfast/internal/...", "-o", program,
		"holdfast/tests/brokers/cluster")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, brokers := range []int{1} {
		t.Run(fmt.Sprint(brokers), func(t *testing.T) {
			found := growth(t, program, brokers)
			if len(found) == 0 || found[0].visits < 10 {
				t.Fatal("nothing was counted: old records are looked for every five minutes")
			}
			for _, x := range found {
				if x.visits > visitsMax {
					t.Errorf("%s runs %.0f times an hour for each idle partition", x.place, x.visits)
				}
			}
		})
	}
}

// visited is a block of code and the number of times per hour that it runs for each partition.
type visited struct {
	place  string
	visits float64
}

// growth lists the blocks of code that run more often with more partitions, the most frequent first.
func growth(t *testing.T, program string, brokers int) (found []visited) {
	hour := func(partitions int) map[string]int {
		all := count(t, program, partitions, brokers, "1h1s")
		for place, n := range count(t, program, partitions, brokers, "1s") { // Subtract the counts of startup and shutdown.
			all[place] -= n
		}
		return all
	}
	before := hour(few)
	for place, n := range hour(many) {
		ours := !strings.HasPrefix(place, "holdfast/internal/platform/vfs/") // The simulated disk is test infrastructure.
		if x := float64(n-before[place]) / (many - few); x > 0 && ours {
			found = append(found, visited{place, x})
		}
	}
	slices.SortFunc(found, func(a, b visited) int { return cmp.Or(cmp.Compare(b.visits, a.visits), cmp.Compare(a.place, b.place)) })
	return found
}

// count runs idle brokers and returns how often each block of code ran.
func count(t *testing.T, program string, partitions, brokers int, idle string) map[string]int {
	t.Helper()
	profile := filepath.Join(t.TempDir(), "profile")
	run := exec.Command(program, "-test.run", "^TestIdlePartitions$", "-test.coverprofile", profile)
	run.Env = append(os.Environ(), fmt.Sprintf("HOLDFAST_IDLE=%d %d %s", partitions, brokers, idle))
	if out, err := run.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	f, err := os.Open(profile)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	all := map[string]int{}
	for lines := bufio.NewScanner(f); lines.Scan(); { // Each line is "file:line.column,line.column statements count".
		words := strings.Fields(lines.Text())
		if n, err := strconv.Atoi(words[len(words)-1]); err == nil && len(words) == 3 {
			all[words[0]] = n
		}
	}
	return all
}
