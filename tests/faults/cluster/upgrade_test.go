//go:build rig

package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// TestUpgradeNothingIsLost is what an operator does with a new version: the brokers of the
// released one are replaced one by one under load, replaced by the old ones again because
// nobody has finalised the upgrade, and replaced for good. Then it is finalised.
func TestUpgradeNothingIsLost(t *testing.T) {
	t.Parallel()
	upgrade(t, rig.BinaryOf(t, rig.BeforeReleases), switchedOff)
}

// TestUpgradeToPushesNothingIsLost is the same from a version that has everything else.
func TestUpgradeToPushesNothingIsLost(t *testing.T) {
	t.Parallel()
	upgrade(t, rig.BinaryOf(t, rig.BeforePushes), switchedOff)
}

// TestUpgradeToMovesNothingIsLost is the same from a version whose deletions are final. They stay so.
func TestUpgradeToMovesNothingIsLost(t *testing.T) {
	t.Parallel()
	upgrade(t, rig.BinaryOf(t, rig.BeforeMoves), switchedOff)
}

// TestUpgradeToScaleNothingIsLost is the same from a version that keeps indexes in memory, and sends snapshots whole.
func TestUpgradeToScaleNothingIsLost(t *testing.T) {
	t.Parallel()
	upgrade(t, rig.BinaryOf(t, rig.BeforeLinks), func(*cluster.Cluster) error { return nil })
}

// TestUpgradeToDemotionNothingIsLost is the same from a version that cannot demote a broker. Afterwards the cluster can.
func TestUpgradeToDemotionNothingIsLost(t *testing.T) {
	t.Parallel()
	upgrade(t, rig.BinaryOf(t, rig.BeforeDemotion), func(c *cluster.Cluster) error {
		for _, verb := range []string{"demote", "promote"} {
			if out, err := c.Nodes[0].Place.Tool(t.Context(), rig.Binary(t), "cluster", verb, "3").CombinedOutput(); err != nil {
				return fmt.Errorf("cluster %s: %w: %s", verb, err, out)
			}
			done := func(p cluster.Partition) bool { return p.Has(3) == (verb == "promote") }
			if _, err := c.WaitPartition(time.Minute, kafka.TopicPartition{Topic: "one"}, "broker 3 "+verb+"d", done); err != nil {
				return err
			}
		}
		return nil
	})
}

// TestUpgradeToDatesNothingIsLost is the same from a version whose fetches carry neither dates nor blind spots. Nothing is set aside.
func TestUpgradeToDatesNothingIsLost(t *testing.T) {
	t.Parallel()
	upgrade(t, rig.BinaryOf(t, rig.BeforeDates), func(c *cluster.Cluster) error {
		body, err := c.Nodes[0].Get(t.Context(), "/v1/losses")
		if strings.Contains(string(body), `"loss":true`) {
			return fmt.Errorf("the loss ledger has %s", body)
		}
		return err
	})
}

// switchedOff checks that an upgraded cluster keeps no deleted topic and replaces no broker.
func switchedOff(c *cluster.Cluster) error {
	return c.Await(time.Minute, func(ctx context.Context) error {
		for route, want := range map[string]string{"/v1/deleted": `"kept_for_ms":0,`, "/v1/moves": `"replace_after_ms":-1`} {
			if body, err := c.Nodes[0].Get(ctx, route); err != nil || !strings.Contains(string(body), want) {
				return errors.Join(err, fmt.Errorf("%s lacks %s: %s", route, want, body))
			}
		}
		return nil
	})
}

func upgrade(t *testing.T, before string, afterwards func(*cluster.Cluster) error) {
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
		return afterwards(c)
	}
	holds(t, c, "three brokers of the released version replaced one by one under load, back, and for good; then the upgrade is finalised")
}
