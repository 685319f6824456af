//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/rig"
)

// zoneOutage is the least duration of a fault. By then, the zone's followers have noticed it too.
const zoneOutage = 15 * time.Second

// zonePauseLimits has the longest pause that each role may have on a quiet machine.
var zonePauseLimits = map[string]time.Duration{"producer": 10 * time.Second, "consumer": 30 * time.Second, "copier": 30 * time.Second}

// Each of three zones is cut off from the others, and then each is killed, while the clients still reach all zones. The
// zone has both coordinators. In the first six rounds it also leads every partition, and in the next six a third of them.
func TestClientsSurviveZones(t *testing.T) {
	apps := installZoneApps(t)
	runZoneCluster(t, func(c *zoneCluster) {
		began, rounds, longest := time.Now(), rig.Rounds(t, 2*zones, 4*zones), map[string]time.Duration{}
		c.env = append(c.env, "ZONE_REMEDY=1")
		c.awaitVoters()
		c.startApps(apps)
		for round := range rounds {
			victim, leadsAll := zone(round%zones+1), round/(2*zones)%2 == 0
			c.lead(func(p kadm.PartitionDetail) zone {
				if leadsAll || kafka.IsInternalTopic(p.Topic) {
					return victim
				}
				return zone(p.Partition%zones + 1)
			})
			requireProgress(t, apps)
			fault, inject := "cut off", c.cutOff
			if round/zones%2 == 1 {
				fault, inject = "killed", c.kill
			}
			measureZoneFault(t, apps, fmt.Sprintf("round %d: zone %d %s", round+1, victim, fault), func() { inject(victim) }, longest)
			c.awaitCommits(apps)
			c.repair()
		}
		requireProgress(t, apps)
		c.auditApps(apps, began, rig.Result{What: "clients produce, consume and copy while each zone is cut off and killed", Rounds: rounds,
			Figures: fmt.Sprintf("the longest pause was %.1f s for writes, %.1f s for consumers and %.1f s for transactions",
				longest["producer"].Seconds(), longest["consumer"].Seconds(), longest["copier"].Seconds())})
	})
}

// awaitCommits waits until the consumers have committed what they have read. A consumer that had not found its new
// coordinator would read on, until its session ends.
func (c *zoneCluster) awaitCommits(apps []*failoverApp) {
	for _, a := range apps {
		group := "app-" + a.name + "-consumer"
		c.must(c.Await(rig.Limit(zoneOutage), func(ctx context.Context) error {
			offsets, err := c.admin.FetchOffsets(ctx, group)
			for p, read := range a.roles["consumer"].partitions {
				// The source's values are their offsets.
				if o, _ := offsets.Lookup(failoverSource, int32(p)); o.At <= slices.Max(read.values) {
					err = errors.Join(err, fmt.Errorf("%s has committed %d in partition %d, and read %d",
						group, o.At, p, slices.Max(read.values)))
				}
			}
			return err
		}))
	}
}

func installZoneApps(t *testing.T) []*failoverApp {
	java, franzGo := clientCalled("Apache Kafka Java client"), goClient("Go clients", "failover", false)
	java.build = []string{"javac", "-cp", "libs/*", "-d", "classes", "Failover.java"}
	java.run = slices.Concat(java.run[:len(java.run)-1], []string{"Failover"})
	franzGo.run = []string{"./bin-failover", "franz-go"}
	apps := []*failoverApp{
		{name: "java", client: java},
		{name: "librdkafka", client: librdkafkaFailover(), remedy: true},
		{name: "franz-go", client: franzGo, remedy: true},
	}
	for _, a := range apps {
		a.install(t)
	}
	return apps
}

// measureZoneFault injects a fault, and checks that all clients resume in time while it lasts. It raises `longest` to
// the longest pause of each role.
func measureZoneFault(t *testing.T, apps []*failoverApp, fault string, inject func(), longest map[string]time.Duration) {
	began := time.Now()
	inject()
	time.Sleep(zoneOutage)
	since := time.Now()
	stalled := awaitProgress(apps, since, failoverStall)
	for _, a := range apps {
		t.Logf("%s at %s: %s:%s", fault, began.Format(time.TimeOnly), a.name, a.recordPauses(fault, began))
		for role, limit := range zonePauseLimits {
			pause := a.roles[role].longest[fault]
			longest[role] = max(longest[role], pause)
			if pause > rig.Limit(limit) {
				t.Errorf("%s: the %s of %s has paused for %v, want at most %v", fault, role, a.name, pause, rig.Limit(limit))
			}
		}
	}
	if len(stalled) > 0 {
		t.Fatalf("%s: %s has stalled as %v: see %s", fault, stalled[0].name, stalled[0].idleRoles(since), stalled[0].command.Log)
	}
}
