//go:build rig

package production_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

func TestProductionKills(t *testing.T) {
	runFaultsWith(t, faultOptions{removesRecords: true}, "one broker, or all at once, is killed with kill -9 under load", 18,
		fault{"a broker is killed", func(r *faultRun, victim *cluster.Node) {
			r.awaitDirectWrite(victim)
			r.kill(victim)
			r.awaitWrites()
		}},
		fault{"all brokers are killed", func(r *faultRun, victim *cluster.Node) {
			r.awaitDirectWrite(victim)
			r.kill(r.Nodes...)
		}})
}

func TestProductionPowerCuts(t *testing.T) {
	runFaults(t, "one broker, or all at once, loses power under load", 18,
		fault{"a broker loses power", func(r *faultRun, victim *cluster.Node) {
			r.awaitDirectWrite(victim)
			r.cutPower(victim)
			r.awaitWrites()
		}},
		fault{"all brokers lose power", func(r *faultRun, victim *cluster.Node) {
			r.awaitDirectWrite(victim)
			r.cutPower(r.Nodes...)
		}})
}

// TestProductionPowerCuts would prove nothing if a power cut kept unsynced data.
func TestCutPowerDropsUnsyncedData(t *testing.T) {
	for _, kind := range []string{"ext4", "xfs"} {
		disk, err := rig.MountFileSystem(kind, 320)
		if err != nil {
			rig.Missing(t, "powercut", err.Error())
		}
		t.Cleanup(func() { must(t, disk.Remove()) })
		file, err := os.Create(filepath.Join(disk.Path(), "file"))
		must(t, err)
		_, err = file.WriteString("synced")
		must(t, errors.Join(err, file.Sync()))
		_, err = file.WriteString(" and unsynced")
		must(t, errors.Join(err, file.Close(), disk.CutPower(), disk.Remount()))
		if got, err := os.ReadFile(file.Name()); string(got) != "synced" {
			t.Errorf("after a power cut, the file on %s holds %q (error: %v), want only the synced part", kind, got, err)
		}
	}
}

func TestProductionLostDisk(t *testing.T) {
	runFaults(t, "each broker in turn loses its disk under load, and starts with an empty one", 9,
		fault{"a disk is lost", func(r *faultRun, victim *cluster.Node) {
			r.cutPower(victim)
			must(t, r.Disk(victim.ID).Erase())
			r.awaitWrites()
		}})
}

// Clients can reach every broker throughout, including a leader that does not know that it has been replaced.
func TestProductionNetworkFaults(t *testing.T) {
	runFaults(t, "a broker is isolated or frozen, or a link is cut in one direction or both, under load", 12,
		fault{"a broker is isolated", func(r *faultRun, victim *cluster.Node) {
			defer r.RepairLinks()
			r.CutOff(victim.ID)
			r.awaitFailover(victim)
		}},
		fault{"a link is cut", func(r *faultRun, victim *cluster.Node) {
			defer r.RepairLinks()
			r.CutLink(victim.ID, r.next(victim).ID)
			r.CutLink(r.next(victim).ID, victim.ID)
			r.awaitFailover(victim, r.next(victim))
		}},
		fault{"a link is cut in one direction", func(r *faultRun, victim *cluster.Node) {
			defer r.RepairLinks()
			r.CutLink(victim.ID, r.next(victim).ID)
			r.awaitFailover(victim, r.next(victim))
		}},
		fault{"a broker is frozen", func(r *faultRun, victim *cluster.Node) {
			defer victim.Resume()
			victim.Process().Signal(syscall.SIGSTOP)
			r.awaitFailover(victim)
		}})
}

func TestProductionFullDisk(t *testing.T) {
	runFaults(t, "the disk of one broker, or of all, fills up under load, and is freed again", 12,
		fault{"a disk is full", func(r *faultRun, victim *cluster.Node) {
			r.withFullDisks(func() { r.awaitFailover(victim) }, victim)
		}},
		fault{"all disks are full", func(r *faultRun, _ *cluster.Node) { r.withFullDisks(r.checkWritesAreRefused, r.Nodes...) }})
}

// next returns the broker with the next id, or the first one.
func (r *faultRun) next(n *cluster.Node) *cluster.Node { return r.Nodes[int(n.ID)%len(r.Nodes)] }

// kill signals all the brokers before it waits for any of them.
func (r *faultRun) kill(nodes ...*cluster.Node) {
	for _, n := range nodes {
		n.Process().Signal(syscall.SIGKILL)
	}
	for _, n := range nodes {
		<-n.Process().Done()
	}
	r.killed = nodes
}

// cutPower lets the brokers outlive their file systems for a moment, in which they must acknowledge nothing new.
func (r *faultRun) cutPower(nodes ...*cluster.Node) {
	var cuts errgroup.Group
	for _, n := range nodes {
		cuts.Go(r.Disk(n.ID).CutPower)
	}
	must(r.t, cuts.Wait())
	r.sleepUpTo(200 * time.Millisecond)
	r.kill(nodes...)
	for _, n := range nodes {
		must(r.t, r.Disk(n.ID).Remount())
	}
}

// awaitFailover waits until one of the affected brokers has left an ISR, which shows that the fault works, and until
// writes have resumed.
func (r *faultRun) awaitFailover(affected ...*cluster.Node) {
	witness := r.next(affected[len(affected)-1])
	r.await(func(ctx context.Context) error {
		partitions, err := r.Partitions(ctx, events.Name, witness)
		for _, p := range partitions {
			if slices.ContainsFunc(affected, func(n *cluster.Node) bool { return !p.Has(n.ID) }) {
				return nil
			}
		}
		return errors.Join(err, errors.New("the affected brokers are still in every ISR"))
	})
	r.awaitWrites()
}

// withFullDisks fills the brokers' disks, calls `check` once the brokers have noticed, and frees the space.
func (r *faultRun) withFullDisks(check func(), nodes ...*cluster.Node) {
	for _, n := range nodes {
		must(r.t, r.Disk(n.ID).Fill())
	}
	for _, n := range nodes {
		r.await(func(context.Context) error {
			full, err := rig.Metric(n.Place.Admin, "holdfast_storage_full")
			if err == nil && full != 1 {
				return fmt.Errorf("broker %d does not report a full disk", n.ID)
			}
			return err
		})
	}
	check()
	r.sleepUpTo(3 * time.Second)
	for _, n := range nodes {
		must(r.t, r.Disk(n.ID).Free())
	}
}

// checkWritesAreRefused sends a record to each partition of the plain topic. If a broker stored it despite the error,
// the consumer would report it as corrupt.
func (r *faultRun) checkWritesAreRefused() {
	client := rig.NewClient(r.t, r.Addr(), kgo.DisableIdempotentWrite(), kgo.RecordRetries(0),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	for p := range events.Partitions {
		r.await(func(ctx context.Context) error {
			err := client.ProduceSync(ctx, &kgo.Record{Topic: events.Name, Partition: p, Value: []byte("refused")}).FirstErr()
			if err == nil {
				r.t.Fatalf("partition %d has acknowledged a write although all disks are full", p)
			}
			if errors.Is(err, kerr.KafkaStorageError) || errors.Is(err, kerr.NotEnoughReplicas) {
				return nil
			}
			client.ForceMetadataRefresh()
			return err
		})
	}
}
