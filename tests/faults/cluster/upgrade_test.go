//go:build rig

package cluster_test

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"testing"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// TestUpgradeNothingIsLost is what an operator does with a new version: the brokers of the
// released one are replaced one by one under load, replaced by the old ones again because
// nobody has finalised the upgrade, and replaced for good. Then it is finalised.
func TestUpgradeNothingIsLost(t *testing.T) {
	t.Parallel()
	upgrade(t, rig.ReleasedBinary(t))
}

// TestUpgradeToPushesNothingIsLost is the same from a version that has everything else.
func TestUpgradeToPushesNothingIsLost(t *testing.T) {
	t.Parallel()
	upgrade(t, rig.BinaryOf(t, rig.BeforePushes))
}

func upgrade(t *testing.T, before string) {
	t.Helper()
	now := rig.Binary(t)
	steps := []string{now, before, now}
	c := campaign(t, len(steps), nil)
	c.Cluster.Binary = before
	c.Accident = func(c *cluster.Cluster, _ *rand.Rand) error {
		next := steps[0]
		if steps = steps[1:]; len(steps) > 0 {
			return c.ReplaceInTurn(next)
		}
		if err := c.ReplaceInTurn(next); err != nil {
			return err
		}
		if out, err := exec.Command(now, "cluster", "upgrade", "--yes", "-b", c.Addr()).CombinedOutput(); err != nil {
			return fmt.Errorf("finalise the upgrade: %w: %s", err, out)
		}
		return nil
	}
	holds(t, c, "three brokers of the released version replaced one by one under load, back, and for good; then the upgrade is finalised")
}
