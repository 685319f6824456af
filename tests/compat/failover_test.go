//go:build rig

package compat_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
)

const (
	failoverSource     = "app-source"
	failoverPartitions = 3
	// failoverDowntime is longer than Kafka needs to fence a broker, and exposes clients that wait for the broker's return.
	failoverDowntime = 20 * time.Second
	// failoverStall is how long after the end of a fault a client counts as stalled.
	failoverStall = time.Minute
	// failoverTimeout only guards against hangs.
	failoverTimeout = 4 * time.Minute
)

// failoverFault is a fault, and the placement of leaders that it starts from.
type failoverFault struct {
	name string
	// The leaders of each topic's partitions and the coordinator are counted from the round's victim, which is 0.
	leaders     [failoverPartitions]int32
	coordinator int32
	inject      func(*failoverCluster)
}

var failoverFaults = []failoverFault{
	{"leader", [...]int32{0, 0, 1}, 2, (*failoverCluster).killVictim},
	{"coordinator", [...]int32{0, 1, 2}, 0, (*failoverCluster).killVictim},
	{"restart", [...]int32{0, 1, 2}, 0, (*failoverCluster).restartInTurn},
	{"balance", [...]int32{0, 0, 0}, 0, (*failoverCluster).balance},
}

// Six clients produce, consume and copy through the same faults. None may lose or skip a record, and no copier may
// duplicate one. Only a client with a known bug and without its remedy may stall. Shorter pauses are just reported.
func TestClientsRunThroughFailovers(t *testing.T) {
	apps := installFailoverApps(t)
	runFailoverCluster(t, func(c *failoverCluster) {
		began, rounds := time.Now(), rig.Rounds(t, 1, 2)
		c.startApps(apps)
		only := os.Getenv("HOLDFAST_FAILOVER_FAULTS")
		for round := range rounds {
			c.victim = int32((round+1)%3 + 1) // Broker 2 goes first, because it is in the consumers' rack.
			for _, f := range failoverFaults {
				if only == "" || slices.Contains(strings.Split(only, ","), f.name) {
					measurePauses(t, apps, "placement", func() { c.place(f) })
					measurePauses(t, apps, f.name, func() { f.inject(c) })
				}
			}
		}
		result := rig.Result{What: "clients produce, consume and copy through kills, restarts and balances", Rounds: rounds}
		c.auditApps(apps, began, result)
	})
}

// startApps creates the topics, starts the source and the programs, and waits for their first progress.
func (c *failoverCluster) startApps(apps []*failoverApp) {
	t, dir := c.t, rig.TempDir(c.t)
	c.createTopics(apps)
	go writeFailoverSource(t.Context(), rig.NewClient(t, c.Addr(), kgo.RecordPartitioner(kgo.ManualPartitioner())))
	for _, a := range apps {
		a.configure(dir, c.env)
		a.start()
	}
	requireProgress(t, apps)
}

// auditApps stops the programs, checks their records, and records the result.
func (c *failoverCluster) auditApps(apps []*failoverApp, began time.Time, result rig.Result) {
	for _, a := range apps {
		a.process.Kill()
		a.readLog()
	}
	for _, a := range apps {
		a.audit(c.Addr(), &result)
		for _, role := range failoverRoles {
			c.t.Logf("longest pauses of the %s of %s: %v", role, a.name, a.roles[role].longest)
		}
	}
	result.Seconds = time.Since(began).Seconds()
	rig.Record(c.t, result)
}

// writeFailoverSource writes 0, 1, 2 and so on to each partition. The rig's client retries within milliseconds, so
// it adds little to the pauses of the consumers.
func writeFailoverSource(ctx context.Context, cl *kgo.Client) {
	for n := 0; ctx.Err() == nil; n++ {
		for p := range int32(failoverPartitions) {
			// A failed write would show as a gap in what every client reads.
			cl.Produce(ctx, &kgo.Record{Topic: failoverSource, Partition: p, Value: fmt.Append(nil, n)}, nil)
		}
		time.Sleep(time.Second)
	}
}

// measurePauses injects a fault, waits until the clients have recovered, and logs each partition's longest pause. It
// restarts stalled clients, so that they take part in the next fault.
func measurePauses(t *testing.T, apps []*failoverApp, fault string, inject func()) {
	began := time.Now()
	inject()
	t.Logf("%s: began at %s and took %v", fault, began.Format(time.TimeOnly), time.Since(began).Round(time.Second))
	time.Sleep(2 * time.Second) // Clients may still deliver what they had fetched before.
	ended := time.Now()
	stalled := awaitProgress(apps, ended, failoverStall)
	for _, a := range apps {
		t.Logf("%s: %s:%s", fault, a.name, a.recordPauses(fault, began))
	}
	for _, a := range stalled {
		roles := a.idleRoles(ended)
		t.Logf("%s: %s: stalled as %v", fault, a.name, roles)
		if slices.ContainsFunc(roles, func(role string) bool { return !slices.Contains(a.mayStall, role) }) {
			t.Errorf("%s has not recovered within %v: see %s", a.name, failoverStall, a.command.Log)
		}
		a.process.Kill()
		a.start()
	}
	requireProgress(t, stalled)
}

// awaitProgress waits until every partition of every role has advanced after `since`. It returns the clients for
// which that has not happened within the limit.
func awaitProgress(apps []*failoverApp, since time.Time, limit time.Duration) (stalled []*failoverApp) {
	for ; ; time.Sleep(250 * time.Millisecond) {
		stalled = slices.DeleteFunc(slices.Clone(apps), func(a *failoverApp) bool {
			a.readLog()
			return len(a.idleRoles(since)) == 0
		})
		if len(stalled) == 0 || time.Since(since) > limit {
			return stalled
		}
	}
}

func requireProgress(t *testing.T, apps []*failoverApp) {
	if stalled := awaitProgress(apps, time.Now(), failoverTimeout); len(stalled) > 0 {
		t.Fatalf("%s does not start:\n%s", stalled[0].name, stalled[0].process.Tail(2000))
	}
}
