//go:build rig

package compat_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"golang.org/x/sys/unix"

	"holdfast/internal/config"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sizetest"
)

// shortDropTimeout is a quarter of the default drop timeout, so that false drop evidence would appear sooner.
const shortDropTimeout = 30 * time.Second

// faultyCluster is a cluster that suffers faults while safely configured clients write, each to a topic named after
// the client.
type faultyCluster struct {
	*cluster.Cluster
	t      *testing.T
	admin  *kadm.Client
	disks  []string
	topics []string
	// refused is the highest count of rejections seen for each client. A broker's counts are lost when its process
	// ends.
	refused map[string]int64
}

// Safely configured producers write through full disks, quotas, reassignments, restarts and kills. The cluster must
// report no drop evidence after any fault or at the end.
func TestSignsRaiseNoFalseAlarm(t *testing.T) {
	t.Parallel()
	programs, began, seed := startAllCareless(t), time.Now(), rig.Seed(t)
	o := startFaultyCluster(t, programs)
	var feeds []*repeated
	for _, p := range programs {
		must(t, p.open(o.Addr(), p.name, withSafety))
		feeds = append(feeds, repeat(t, 200*time.Millisecond, func(int) error { return p.hand(p.name, 2, smallRecord) }))
	}
	o.fillDisks()
	o.throttle()
	for round := range sizetest.Pick(1, 3) {
		o.move(round)
		o.restartInTurn()
	}
	kills, rng := rig.Rounds(t, 5, 100), rand.New(rand.NewPCG(seed, 1))
	for range kills {
		o.Nodes[rng.IntN(len(o.Nodes))].Kill()
		time.Sleep(time.Duration(rng.IntN(1500)) * time.Millisecond)
		o.recover("a kill")
	}
	for _, f := range feeds {
		f.stop()
	}
	sideBySide(t, programs, func(p *careless) error { return errors.Join(p.flush(p.name), p.close(p.name)) })
	o.wantNoEvidence("the end", nothingWaits)

	var figures []string
	for _, p := range programs {
		missing := p.missing(t, o.Addr(), p.name)
		figures = append(figures, fmt.Sprintf("%s: %d of %d records missing, at least %d refusals", p.name, missing, p.handed[p.name],
			o.refused[p.name]))
		if missing > 0 {
			t.Errorf("%d records of %s are missing, in spite of safe settings", missing, p.name)
		}
		if o.refused[p.name] == 0 {
			t.Errorf("no broker has refused %s, so the run shows nothing of it", p.name)
		}
	}
	rig.Record(t, rig.Result{What: "six safe clients leave no sign through full disks, quotas, moves, rolling restarts and kills",
		Seed: seed, Rounds: kills, Figures: strings.Join(figures, "; "), Seconds: time.Since(began).Seconds()})
}

func startFaultyCluster(t *testing.T, programs []*careless) *faultyCluster {
	o := &faultyCluster{t: t, refused: map[string]int64{}}
	for range 3 {
		o.disks = append(o.disks, rig.NewDisk(t, 1<<10).Path())
	}
	o.Cluster = cluster.Run(t, cluster.Options{Dir: rig.TempDir(t), Roots: o.disks,
		Set: []string{fmt.Sprint(config.DropTimeoutKey, "=", shortDropTimeout.Milliseconds())}})
	o.admin = kadm.NewClient(rig.NewClient(t, o.Addr()))
	for _, p := range programs {
		o.topics = append(o.topics, p.name)
		must(t, o.CreateTopics(rig.Topic{Name: p.name, Partitions: 3, Replicas: 3}))
	}
	return o
}

func (o *faultyCluster) wantNoEvidence(after string, enough func(map[string]producerView) bool) {
	o.t.Log(time.Now().Format(time.TimeOnly), after)
	for name, s := range awaitProducerViews(o.t, o.Cluster, enough) {
		o.refused[name] = max(o.refused[name], s.retried+s.unknown+s.waiting)
		if len(s.evidence) > 0 {
			o.t.Fatalf("after %s, %s has signs: %+v", after, name, s)
		}
	}
}

func (o *faultyCluster) recover(from string) {
	must(o.t, o.Start())
	must(o.t, o.WaitISR(rig.Limit(time.Minute), o.topics...))
	o.wantNoEvidence(from, anyProducerViews)
}

// fillDisks leaves each broker less free space than its reserve, for longer than the drop timeout.
func (o *faultyCluster) fillDisks() {
	for _, disk := range o.disks {
		var space unix.Statfs_t
		must(o.t, unix.Statfs(disk, &space))
		f, err := os.Create(filepath.Join(disk, "ballast"))
		must(o.t, err)
		must(o.t, errors.Join(unix.Fallocate(int(f.Fd()), 0, 0, int64(space.Bavail)*space.Bsize-10<<20), f.Close()))
	}
	o.wantNoEvidence("the first refusals", func(seen map[string]producerView) bool { return !nothingWaits(seen) })
	time.Sleep(shortDropTimeout + 3*time.Second)
	o.wantNoEvidence("full disks", anyProducerViews)
	for _, disk := range o.disks {
		must(o.t, os.Remove(filepath.Join(disk, "ballast")))
	}
}

// throttle temporarily sets a produce quota below each client's rate, while the clients work off their backlog.
func (o *faultyCluster) throttle() {
	alter := func(op kadm.AlterClientQuotaOp) {
		got, err := o.admin.AlterClientQuotas(o.t.Context(),
			[]kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "client-id"}}, Ops: []kadm.AlterClientQuotaOp{op}}})
		must(o.t, err)
		must(o.t, got[0].Err)
	}
	alter(kadm.AlterClientQuotaOp{Key: "producer_byte_rate", Value: 1024})
	time.Sleep(shortDropTimeout / 2)
	alter(kadm.AlterClientQuotaOp{Key: "producer_byte_rate", Remove: true})
	var throttled int64
	for _, n := range o.Nodes {
		count, err := rig.Metric(n.Place.Admin, "holdfast_quota_wait_seconds_total")
		must(o.t, err)
		throttled += count
	}
	if throttled == 0 {
		o.t.Error("the quota has slowed nobody down")
	}
	o.recover("throttling")
}

// move reassigns partition 0 of each topic to two of the three brokers. The partition then rejects writes while
// either replica is down.
func (o *faultyCluster) move(round int) {
	var q kadm.AlterPartitionAssignmentsReq
	var moved kadm.TopicsSet
	for _, topic := range o.topics {
		q.Assign(topic, 0, []int32{int32(1 + round%3), int32(1 + (round+1)%3)})
		moved.Add(topic, 0)
	}
	got, err := o.admin.AlterPartitionAssignments(o.t.Context(), q)
	must(o.t, errors.Join(err, got.Error()))
	must(o.t, o.Await(rig.Limit(time.Minute), func(ctx context.Context) error {
		moves, err := o.admin.ListPartitionReassignments(ctx, moved)
		if left := moves.Sorted(); len(left) > 0 {
			return fmt.Errorf("still moving: %v", left)
		}
		return err
	}))
	o.recover("moves")
}

func (o *faultyCluster) restartInTurn() {
	for _, n := range o.Nodes {
		must(o.t, n.Stop(time.Minute))
		o.recover("a restart")
	}
}
