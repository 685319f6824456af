//go:build rig

package cluster_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// TestMixedVersionsForwardCommands runs a cluster of the last release and this build under load. Every broker gets
// administrative requests from the command line of both versions, so some are forwarded to a controller of the other
// version. In the second round each broker has the version that it did not have in the first.
func TestMixedVersionsForwardCommands(t *testing.T) {
	t.Parallel()
	binaries := []string{rig.BinaryOf(t, rig.LastRelease), rig.Binary(t)}
	round := 0
	c := campaign(t, 2, func(c *cluster.Cluster, _ *rand.Rand) error {
		round++
		if err := c.InTurn(func(n *cluster.Node) { n.Place.Binary = binaries[(int(n.ID)+round)%2] }); err != nil {
			return err
		}
		for _, n := range c.Nodes {
			for i, binary := range binaries {
				if err := administer(t, n, binary, fmt.Sprintf("mixed-%d-%d-%d", round, n.ID, i)); err != nil {
					return err
				}
			}
		}
		return nil
	})
	c.Cluster.Binary = binaries[0]
	holds(t, c, "three brokers of two versions under load, and administrative commands of both versions sent to each")
}

// administer sends a node commands that change the metadata, and checks their output. The topic and the user are called name.
func administer(t *testing.T, n *cluster.Node, binary, name string) error {
	for _, step := range []struct{ command, want string }{
		{"topic create NAME -p 2", "created"},
		{"topic alter NAME --set retention.ms=1234567890", name},
		{"topic add-partitions NAME -n 1", name},
		{"topic describe NAME", "1234567890"},
		{"acl grant producer NAME --topic NAME --yes", name},
		{"acl list", name},
		{"quota set --user NAME producer_byte_rate=1048576", name},
		{"topic delete NAME --yes", name},
		{"topic undelete NAME", name},
		{"cluster moves", "BROKER"},
		{"cluster health --wait 60s", "healthy"},
	} {
		args := strings.Fields(strings.ReplaceAll(step.command, "NAME", name))
		out, err := n.Place.Tool(t.Context(), binary, args...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), step.want) {
			return fmt.Errorf("%s %v at broker %d: want %q, got %v:\n%s", binary, args, n.ID, step.want, err, out)
		}
	}
	return nil
}
