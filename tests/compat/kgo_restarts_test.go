//go:build rig

package compat_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// franz-go's TestGroupETL chains consumer groups of both protocols, whose members come and go. Each run meets one rolling
// restart of brokers with default settings. A run may fail only because the client has told its test of a broker that
// is gone (kgoDeath), and then does not count. The restarts must end, because each new coordinator starts the
// sessions anew, as in Kafka: a member whose leaving was lost would otherwise keep its partitions for ever.
func TestGroupETLThroughRestarts(t *testing.T) {
	program := buildKgoTests(t)
	c := cluster.Run(t, cluster.Options{Dir: rig.TempDir(t), PollInterval: 100 * time.Millisecond})
	began, want := time.Now(), rig.Rounds(t, len(c.Nodes), 3*len(c.Nodes))
	const repeatsMax = 5
	var restarts, repeats int
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute)
	defer cancel()
	for restarts < want && !t.Failed() {
		rolling := repeat(t, 3*time.Second, func(turn int) error {
			if turn == len(c.Nodes) {
				return errLater
			}
			if err := c.Nodes[turn].Stop(time.Minute); err != nil {
				return err
			}
			return c.Start()
		})
		run := exec.CommandContext(ctx, program, "-test.v", "-test.run", "^TestGroupETL$")
		run.Env = append(os.Environ(), "KGO_SEEDS="+c.Addr(), "KGO_TEST_RF=3", "KGO_TEST_RECORDS=50000")
		out, err := run.CombinedOutput()
		restarted := int(rolling.done.Load())
		rolling.stop()
		if toldOfDeath(string(out)) && repeats < repeatsMax {
			repeats++
			continue
		}
		restarts += restarted
		if err != nil || !strings.Contains(string(out), "--- PASS: TestGroupETL ") {
			t.Fatalf("after %d restarts: %v\n%s", restarts, err, kgoFailures(string(out)))
		}
		t.Logf("TestGroupETL has passed after %v and %d restarts in all", time.Since(began).Round(time.Second), restarts)
	}
	rig.Record(t, rig.Result{What: "franz-go's TestGroupETL passes while one broker after another restarts", Rounds: restarts,
		Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("%d run(s) repeated: the client told its test that a broker was gone", repeats)})
}

// buildKgoTests compiles franz-go's tests with kgoPatches, and returns the program. Without the patches, the client gives
// up a join when a stopped broker refuses two connections in a row, and its test takes that for a failure.
func buildKgoTests(t *testing.T) string {
	source, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/twmb/franz-go").Output()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir() // An overlay cannot replace files in the module cache.
	if _, err := copyTree(strings.TrimSpace(string(source)), dir); err != nil {
		t.Fatal(err)
	}
	pkg, program := filepath.Join(dir, "pkg", "kgo"), filepath.Join(dir, "kgo.test")
	build := exec.Command("go", "test", "-vet=off", "-overlay", patchKgo(t, pkg), "-c", "-o", program, ".")
	build.Dir = pkg
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("franz-go's tests do not build: %v\n%s", err, out)
	}
	return program
}
