//go:build rig

package powercut_test

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"holdfast/internal/trial/history"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// clusterImageMiB is the size of each of three disks.
const clusterImageMiB = 3 << 10

// clusterCampaign runs three brokers, each on a disk of its own. So many of them
// lose power within a few milliseconds. Whoever lost it runs on for a moment on a
// dead disk, and must not acknowledge anything from then on, neither to a client nor
// to a leader.
func clusterCampaign(t *testing.T, target rig.Target, fault string, dark, rounds int) cluster.Campaign {
	c := cluster.Campaign{
		Cluster: cluster.Options{Target: target, Dir: rig.TempDir(t), Fault: fault},
		Rounds:  rounds, Seed: rig.Seed(t), AuditEvery: 2,
		Machines: func(tb testing.TB) cluster.Machines { return machines(tb, target, dark, fault != "") },
	}
	if fault != "" {
		c.Until = history.LostWrite
	}
	if d, ok := t.Deadline(); ok {
		c.Deadline = d.Add(-time.Until(d) / 4)
	}
	return c
}

// machines are three disks, of which so many lose power at once. lazy brokers never
// sync what a start needs, so that it is done for them: their records are the point.
func machines(tb testing.TB, target rig.Target, dark int, lazy bool) cluster.Machines {
	var disks []*rig.Disk
	var m cluster.Machines
	for range 3 {
		d := rig.NewDisk(tb, clusterImageMiB)
		disks, m.Roots = append(disks, d), append(m.Roots, d.Path())
	}
	m.Accident = func(c *cluster.Cluster, rng *rand.Rand) error {
		victims := rng.Perm(len(disks))[:dark]
		for _, i := range victims {
			if err := disks[i].Cut(); err != nil {
				return err
			}
			time.Sleep(time.Duration(rng.Int64N(int64(5 * time.Millisecond))))
		}
		time.Sleep(time.Duration(rng.Int64N(int64(200 * time.Millisecond))))
		for _, i := range victims {
			c.Nodes[i].Kill()
		}
		if dark == 1 {
			time.Sleep(time.Duration(rng.Int64N(int64(2 * time.Second))))
		}
		var err error
		for _, i := range victims {
			err = errors.Join(err, disks[i].Restore())
		}
		return err
	}
	if _, kafka := target.(rig.ApacheKafka); kafka || lazy { // Kafka never syncs its bootstrap.checkpoint
		m.Prepared = func() (err error) {
			for _, d := range disks {
				err = errors.Join(err, d.Sync())
			}
			return err
		}
	}
	return m
}

// TestPowerCutOfThreeNothingIsLost takes the power from all three brokers.
func TestPowerCutOfThreeNothingIsLost(t *testing.T) {
	t.Parallel()
	lights(t, 3, rig.Rounds(t, 4, 50), "three brokers: power cut of all under load, remount, restart, complete read")
}

// TestPowerCutOfOneOfThreeNothingIsLost takes it from one.
func TestPowerCutOfOneOfThreeNothingIsLost(t *testing.T) {
	t.Parallel()
	lights(t, 1, rig.Rounds(t, 2, 20), "three brokers: power cut of one under load, remount, restart, complete read")
}

func lights(t *testing.T, dark, rounds int, what string) {
	c := clusterCampaign(t, rig.DefaultTarget(t), "", dark, rounds)
	out, err := c.Run(t)
	if err != nil {
		t.Error(err)
	}
	if !out.Report.OK() {
		t.Errorf("round %d broke the promise (seed %d): %s", out.Found, c.Seed, out.Report)
	}
	t.Logf("%d rounds in %.0f s: %s", out.Rounds, out.Seconds, out.Report)
	rig.Record(t, out.Result(what, c.Seed))
}

// TestPowerCutOfThreeCatchesPlantedFaults proves the rig on brokers that never
// sync.
func TestPowerCutOfThreeCatchesPlantedFaults(t *testing.T) {
	t.Parallel()
	c := clusterCampaign(t, rig.DefaultTarget(t), rig.FaultNoFsync, 3, 20)
	out, err := c.Run(t)
	if missed := out.Caught(history.LostWrite); missed != nil {
		t.Errorf("%v (the run itself: %v)", missed, err)
	}
	t.Logf("caught in round %d: %s", out.Found, out.Report)
	rig.Record(t, out.Result("planted fault "+rig.FaultNoFsync+" on three brokers: caught by the same rig", c.Seed))
}
