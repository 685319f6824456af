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

// Under load, the brokers of the released version are upgraded one by one, rolled back before the upgrade is
// finalised, and upgraded again. Then the upgrade is finalised. No record may be lost.
func TestUpgradeNothingIsLost(t *testing.T) {
	t.Parallel()
	upgrade(t, rig.BinaryOf(t, rig.BeforeReleases), switchedOff)
}

// The rolling upgrade, rollback and final upgrade start from a version whose leaders cannot push records to
// followers.
func TestUpgradeToPushesNothingIsLost(t *testing.T) {
	t.Parallel()
	upgrade(t, rig.BinaryOf(t, rig.BeforePushes), switchedOff)
}

// The rolling upgrade, rollback and final upgrade start from a version without undelete. Topic deletions must
// remain final afterwards.
func TestUpgradeToMovesNothingIsLost(t *testing.T) {
	t.Parallel()
	upgrade(t, rig.BinaryOf(t, rig.BeforeMoves), switchedOff)
}

// The rolling upgrade, rollback and final upgrade start from a version that keeps indexes in memory and sends
// snapshots in one piece.
func TestUpgradeToScaleNothingIsLost(t *testing.T) {
	t.Parallel()
	upgrade(t, rig.BinaryOf(t, rig.BeforeLinks), func(*cluster.Cluster) error { return nil })
}

// The rolling upgrade, rollback and final upgrade start from a version that cannot demote a broker. Demotion must
// work afterwards.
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

// The rolling upgrade, rollback and final upgrade start from a version whose replica fetches carry neither dates
// nor blind spots. The loss ledger must record no loss.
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

// switchedOff checks that an upgraded cluster has undelete and automatic broker replacement disabled.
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
