//go:build rig

package compat_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// librdkafka can hang in send_offsets_to_transaction if Metadata omits the group's dead coordinator too early. That
// depends on timing, so several instances of the program run at once. They have default settings, and are never restarted.
func TestLibrdkafkaSurvivesCoordinatorKills(t *testing.T) {
	const instances = 8
	var apps []*failoverApp
	for i := range instances {
		a := &failoverApp{name: fmt.Sprint("librdkafka-", i), client: librdkafkaFailover()}
		a.install(t)
		apps = append(apps, a)
	}
	brokers := cluster.Run(t, cluster.Options{Dir: rig.TempDir(t), Set: sharedCoordinator, PollInterval: 100 * time.Millisecond})
	c := newLoopbackFailoverCluster(t, brokers)
	began, rounds := time.Now(), rig.Rounds(t, 4, 40)
	c.startApps(apps)
	for round := range int32(rounds) {
		c.victim = round%3 + 1
		c.placeGroupCoordinator(round)
		requireProgress(t, apps)
		victim, killed := c.Node(kafka.BrokerID(c.victim)), time.Now()
		victim.Kill()
		// What the programs report within the first second may have been committed before the kill.
		since := time.Now().Add(time.Second)
		stalled := awaitProgress(apps, since, failoverStall)
		for _, a := range apps {
			t.Logf("kill %d: %s:%s", round+1, a.name, a.recordPauses("coordinator", killed))
		}
		if len(stalled) > 0 {
			t.Fatalf("after kill %d, %s has stalled as %v", round+1, stalled[0].name, stalled[0].idleRoles(since))
		}
		c.rejoin(victim)
	}
	c.auditApps(apps, began, rig.Result{What: "librdkafka copies in transactions while its group's coordinator is killed", Rounds: rounds})
}

// placeGroupCoordinator makes the victim the group coordinator. In every other round, it is also the transaction
// coordinator. It always leads a partition of each topic, so that its death makes the producers ask for metadata.
func (c *failoverCluster) placeGroupCoordinator(round int32) {
	c.placeAt(func(p kadm.PartitionDetail) int32 {
		switch p.Topic {
		case kafka.OffsetsTopic:
			return 0
		case kafka.TransactionsTopic:
			return round % 2
		}
		return p.Partition
	})
}
