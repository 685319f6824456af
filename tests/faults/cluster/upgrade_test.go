//go:build rig

package cluster_test

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"

	"holdfast/internal/cluster/meta"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// Under load, the brokers of the last release are upgraded one by one, rolled back before the upgrade is
// finalised, and upgraded again. Then the upgrade is finalised. No record may be lost.
func TestUpgradeNothingIsLost(t *testing.T) {
	t.Parallel()
	before, now := rig.BinaryOf(t, rig.LastRelease), rig.Binary(t)
	steps := []string{now, before, now}
	c := campaign(t, len(steps), func(c *cluster.Cluster, _ *rand.Rand) error {
		next := steps[0]
		steps = steps[1:]
		if err := c.ReplaceInTurn(next); err != nil || len(steps) > 0 {
			return err
		}
		want := fmt.Sprintf("finalised: the cluster uses feature level %d", meta.FeatureLevelMax)
		out, err := exec.Command(now, "cluster", "upgrade", "--yes", "-b", c.Addr()).CombinedOutput()
		if err != nil || !strings.Contains(string(out), want) {
			return fmt.Errorf("finalise the upgrade: want %q, got %v:\n%s", want, err, out)
		}
		body, err := c.Nodes[0].Get(t.Context(), "/v1/losses")
		if strings.Contains(string(body), `"loss":true`) {
			return fmt.Errorf("the loss ledger has %s", body)
		}
		return err
	})
	c.Cluster.Binary = before
	holds(t, c, "three brokers of the released version replaced one by one under load, back, and for good; then the upgrade is finalised")
	if len(steps) > 0 {
		t.Errorf("the campaign has ended %d rounds before the upgrade was finalised", len(steps))
	}
}
