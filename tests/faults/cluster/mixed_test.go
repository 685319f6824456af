//go:build rig

package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// TestUpgradeFromSchemasNothingIsLost replaces release 0.3.0 under load, rolls back, and replaces it for good.
func TestUpgradeFromSchemasNothingIsLost(t *testing.T) {
	t.Parallel()
	upgrade(t, rig.BinaryOf(t, rig.SchemasRelease), func(*cluster.Cluster) error { return nil })
}

// TestUpgradeFromTieringNothingIsLost does the same with release 0.4.0.
func TestUpgradeFromTieringNothingIsLost(t *testing.T) {
	t.Parallel()
	upgrade(t, rig.BinaryOf(t, rig.TieringRelease), func(*cluster.Cluster) error { return nil })
}

// With default.replication.factor=1, release 0.4.0 gives __consumer_offsets one replica. The topic must grow during a
// rolling upgrade, while a group commits.
func TestUpgradeGrowsTheOffsetsTopic(t *testing.T) {
	t.Parallel()
	now := rig.Binary(t)
	c := campaign(t, 1, func(c *cluster.Cluster, _ *rand.Rand) error {
		commit := committer(c, kadm.NewClient(rig.NewClient(t, c.Addr())))
		awaitISR := func(size int) error {
			_, err := c.WaitPartition(time.Minute, kafka.TopicPartition{Topic: kafka.OffsetsTopic}, fmt.Sprint(size, " in sync"),
				func(p cluster.Partition) bool { return len(p.ISR) == size })
			return err
		}
		if err := errors.Join(commit(), awaitISR(1)); err != nil {
			return err
		}
		upgraded := make(chan error, 1)
		go func() { upgraded <- errors.Join(c.ReplaceInTurn(now), awaitISR(3)) }()
		for {
			select {
			case err := <-upgraded:
				return errors.Join(err, commit())
			case <-time.After(50 * time.Millisecond):
				if err := commit(); err != nil {
					return errors.Join(err, <-upgraded)
				}
			}
		}
	})
	c.Cluster.Binary = rig.BinaryOf(t, rig.TieringRelease)
	c.Cluster.Set = []string{"default.replication.factor=1", "offsets.topic.num.partitions=1"}
	holds(t, c, "three brokers with one replica of the offsets replaced one by one, while a group commits")
}

// committer returns a function that checks that a group still has its last acknowledged offset, and commits the next.
func committer(c *cluster.Cluster, adm *kadm.Client) func() error {
	var acknowledged int64
	return func() error {
		return c.Await(30*time.Second, func(ctx context.Context) error {
			if acknowledged > 0 {
				fetched, err := adm.FetchOffsets(ctx, "upgraded")
				if got, _ := fetched.Lookup("one", 0); err != nil || got.At < acknowledged {
					return errors.Join(err, fmt.Errorf("the offset is %d, but %d was acknowledged", got.At, acknowledged))
				}
			}
			var next kadm.Offsets
			next.AddOffset("one", 0, acknowledged+1, -1)
			err := adm.CommitAllOffsets(ctx, "upgraded", next)
			if err == nil {
				acknowledged++
			}
			return err
		})
	}
}

// TestMixedVersionsForwardCommands runs a cluster of release 0.3.0 and this build under load. Every broker gets
// administrative requests from the command line of both versions, so some are forwarded to a controller of the other
// version. In the second round each broker has the version that it did not have in the first.
func TestMixedVersionsForwardCommands(t *testing.T) {
	t.Parallel()
	binaries := []string{rig.BinaryOf(t, rig.SchemasRelease), rig.Binary(t)}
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
