//go:build rig

package operator_test

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/faults/operator"
	"holdfast/tests/harness/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

// drawn returns a campaign of random actions. It has `few` rounds, or in a full run as many rounds as fit into the
// duration `full`.
func drawn(t *testing.T, actions []operator.Action, few int, full time.Duration) operator.Campaign {
	t.Helper()
	c := operator.Campaign{Seed: rig.Seed(t), Binary: rig.Binary(t), Actions: actions, Rounds: rig.Rounds(t, few, math.MaxInt)}
	if rig.Full() {
		c.Deadline = time.Now().Add(full)
	}
	return c
}

// holds runs a campaign and fails the test if the campaign finds a violation.
func holds(t *testing.T, c operator.Campaign, what string) {
	t.Helper()
	began := time.Now()
	got, err := c.Go(t)
	if err != nil {
		t.Error(err)
	}
	if got.Kept == 0 {
		t.Error("no record had to be kept: the campaign has shown nothing")
	}
	t.Logf("actions: %v", got.Actions)
	rig.Record(t, rig.Result{What: what, Seed: c.Seed, Rounds: got.Rounds, Acknowledged: got.Acknowledged,
		Figures: fmt.Sprintf("%d records found where they had to be", got.Kept), Seconds: time.Since(began).Seconds()})
}

func TestOperatorDeletesNothingByAccident(t *testing.T) {
	t.Parallel()
	actions := slices.Concat(operator.Settings, operator.Operations)
	holds(t, drawn(t, actions, 3, 30*time.Minute), "an operator's actions in a drawn order, under load")
}

func TestOperatorGoesBackBeforeFinalising(t *testing.T) {
	t.Parallel()
	actions := slices.Concat(operator.Settings, []operator.Action{operator.DowngradeAndUpgrade})
	if !rig.Full() {
		actions = []operator.Action{operator.DowngradeAndUpgrade}
	}
	c := drawn(t, actions, len(actions), 5*time.Minute)
	c.Before = rig.BinaryOf(t, rig.LastRelease)
	holds(t, c, "settings and files change after an upgrade, and brokers go back to the release before")
}

func TestOperatorUpgradesBrokersWhoseFilesDiffer(t *testing.T) {
	t.Parallel()
	const shortest = 2 * time.Second
	finalise := operator.Action{Name: "finalise", Do: func(r *operator.Run) error {
		if out, err := r.Tool("cluster", "health", "--wait", "1m"); err != nil || !strings.Contains(out, "log.retention.ms differs") {
			return fmt.Errorf("health does not name the difference (%v): %s", err, out)
		}
		defer time.Sleep(3 * shortest) // Wait until the shorter retention times would have deleted records.
		return operator.FinaliseLevel.Do(r)
	}}
	c := operator.Campaign{Seed: rig.Seed(t), Binary: rig.Binary(t), Before: rig.BinaryOf(t, rig.LastRelease), Rounds: 1,
		Retentions: []string{fmt.Sprint(shortest.Milliseconds()), "-1", "3000"}, Actions: []operator.Action{finalise}}
	holds(t, c, "three brokers of the release before, with different retention in their files, are upgraded under load")
}
