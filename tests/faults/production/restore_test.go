//go:build rig

package production_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/archivecall"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/production"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

// All brokers are killed under load and lose their data. A new cluster restores what was committed before the last
// complete restore point began, and takes over the backups. The next round destroys that cluster in turn.
func TestProductionRestore(t *testing.T) {
	production.Run(t, production.Options{RoundTrip: production.BetweenZones, Set: fewCoordinators}, func(c *production.Cluster) {
		began, forbidden := time.Now(), rig.Topic{Name: "salaries", Partitions: 1, Replicas: 3}
		result := rig.Result{What: "every disk is wiped, and the cluster restored", Seed: rig.Seed(t), Rounds: rig.Rounds(t, 1, 4)}
		rng := rand.New(rand.NewPCG(result.Seed, 0))
		c.Admin.Do("acl", "grant", "producer", c.App.Name, "--topic", "app-*", "--transactional-id", applicationID, "--yes")
		must(t, c.CreateTopics(events, forbidden))
		credentials := regexp.MustCompile(`(?m)^\S+ +SCRAM-SHA-\d+(, SCRAM-SHA-\d+)?`) // The other columns change with each login.
		listAccess := func() string {
			return strings.Join(credentials.FindAllString(c.Admin.Do("user", "list"), -1), "\n") + c.Admin.Do("acl", "list")
		}
		access := listAccess()
		var earlier sites.Logs
		for round := range result.Rounds {
			app := startApplication(t, c.Addr(), rng.Uint64(), events, production.Tiered)
			app.awaitSteps()
			c.Nodes[round%len(c.Nodes)].Kill()
			app.awaitSteps()
			must(t, c.Start())
			awaitAllEvicted(t, c)
			asked := makeRestorePoint(t, c)
			time.Sleep(time.Duration(rng.Int64N(int64(8 * time.Second)))) // The kill may interrupt the next restore point.
			must(t, cluster.KillAll(c.Cluster, nil))
			app.kill()

			startEmptyCluster(t, c)
			point := lastCompletePoint(t, c)
			if point.Before(asked) {
				t.Fatalf("`archive point` has succeeded, but the last complete point began %v earlier", asked.Sub(point))
			}
			restoreAsInGuide(t, c)
			logs := readSettled(t, c.Addr(), events.Name, production.Tiered.Name)
			app.check(c.Addr(), cutPrefix(t, "the restored cluster", logs, earlier), point, &result)
			earlier = logs
			if got := listAccess(); got != access {
				t.Errorf("the restored users and ACLs are\n%s\nwant\n%s", got, access)
			}
			client := rig.NewClient(t, c.Addr(), longTimeout, kgo.UnknownTopicRetries(1))
			err := client.ProduceSync(within(t), &kgo.Record{Topic: forbidden.Name}).FirstErr()
			if client.Close(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
				t.Errorf("a write without an ACL: got %v, want TOPIC_AUTHORIZATION_FAILED", err)
			}
		}
		makeRestorePoint(t, c)
		c.Admin.Do("archive", "verify")
		result.Seconds = time.Since(began).Seconds()
		result.Figures = fmt.Sprintf("%d partitions, %d of them tiered", len(earlier), production.Tiered.Partitions)
		rig.Record(t, result)
	})
}

// makeRestorePoint returns a time before a new, complete restore point began. It retries, because an open transaction
// can outlast the cluster's short interval and leave a point incomplete.
func makeRestorePoint(t *testing.T, c *production.Cluster) time.Time {
	asked := time.Now().Truncate(time.Millisecond)
	awaitSuccess(t, c, "archive", "point")
	return asked
}

// awaitSuccess repeats an administrator's command until it succeeds.
func awaitSuccess(t *testing.T, c *production.Cluster, args ...string) {
	t.Helper()
	sites.Await(t, "the command succeeds", func() error {
		_, err := c.Admin.Try("", args...)
		if err != nil {
			t.Log(err)
		}
		return err
	})
}

// startEmptyCluster wipes the stopped brokers, and starts them as a new cluster, which has no users.
func startEmptyCluster(t *testing.T, c *production.Cluster) {
	for _, n := range c.Nodes {
		must(t, n.Wipe())
		must(t, n.Launch())
	}
	for _, n := range c.Nodes {
		must(t, rig.WaitReady(rig.Holdfast{}, n.Place, n.Process(), waitTimeout))
	}
}

// lastCompletePoint returns when the newest complete restore point began.
func lastCompletePoint(t *testing.T, c *production.Cluster) time.Time {
	var list struct{ Points []archivecall.PointInfo }
	out := c.DoWithSecret("archive", "list", "--output", "json")
	must(t, sites.DecodeFirst(out, &list))
	for _, p := range slices.Backward(list.Points) {
		if p.Error != nil {
			t.Errorf("restore point %s cannot be read: %v", p.Point, p.Error)
		} else if p.IsComplete() {
			return time.UnixMilli(int64(p.Began))
		}
	}
	t.Fatalf("no restore point is complete:\n%s", out)
	return time.Time{}
}

var printedSetting = regexp.MustCompile("holdfast (cluster config set [^`\n]+)")

// restoreAsInGuide follows "Restore the whole cluster" in docs/guide/backup.md.
func restoreAsInGuide(t *testing.T, c *production.Cluster) {
	out := c.DoWithSecret("archive", "restore", "--all", "--yes")
	t.Log(out)
	for _, command := range printedSetting.FindAllStringSubmatch(out, -1) {
		c.DoWithSecret(strings.Fields(command[1])...)
	}
	t.Log(c.DoWithSecret("archive", "claim", "--yes"))
	must(t, c.WaitVoters(waitTimeout))
}
