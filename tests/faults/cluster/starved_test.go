//go:build rig

package cluster_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/trial/history"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// TestStarvedBrokerKeepsItsPlace holds the broker that leads a partition and the
// metadata quorum at a tenth of a core for at least a minute, under a load that wants more: it is
// slow, and nobody is elected.
func TestStarvedBrokerKeepsItsPlace(t *testing.T) {
	began := time.Now()
	cage := rig.NewCage(t, "cpu", map[string]string{"cpu.cfs_period_us": "100000", "cpu.cfs_quota_us": "10000"})
	c := cluster.Run(t, cluster.Options{Dir: rig.TempDir(t), Target: rig.DefaultTarget(t)})
	topic := rig.Topic{Name: "t", Partitions: 3, Replicas: 3}
	if err := c.CreateTopics(topic); err != nil {
		t.Fatal(err)
	}
	if err := c.WaitISR(30*time.Second, topic.Name); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	state := func() (boss kafka.BrokerID, text string) {
		t.Helper()
		var list []cluster.Partition
		err := c.Await(30*time.Second, func(ctx context.Context) (err error) {
			if boss, err = c.Controller(ctx); err == nil {
				list, err = c.Partitions(ctx, topic.Name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		text = fmt.Sprintf("controller %d", boss)
		for _, p := range list {
			text += fmt.Sprintf("; partition %d: leader %d, epoch %d", p.Index, p.Leader, p.Epoch)
		}
		return boss, text
	}
	boss, before := state()
	ledger := rig.NewLedger()
	var writers []rig.WriterSpec
	for i := range 4 { // together they want more than the tenth
		writers = append(writers, rig.WriterSpec{Name: fmt.Sprint("w", i), Topics: []rig.Topic{topic}, SizeMin: 100, SizeMax: 200, Window: 16, Pace: time.Millisecond})
	}
	load := rig.StartLoad(t, c.Addr(), ledger, rig.Seed(t), writers)
	defer load.Stop()
	starved := c.Node(boss).Process()
	if err := cage.Take(starved); err != nil {
		t.Fatal(err)
	}
	// On a busy machine the broker often does not even get its tenth, and the limit is reached less often.
	const heldLeast = 300
	caged := time.Now()
	held, err := cage.Stat("cpu.stat", "nr_throttled")
	for err == nil && ctx.Err() == nil && (held < heldLeast || time.Since(caged) < time.Minute) {
		<-time.After(time.Second)
		held, err = cage.Stat("cpu.stat", "nr_throttled")
	}
	periods := time.Since(caged) / (100 * time.Millisecond)
	if err != nil || held < heldLeast {
		t.Errorf("the broker was held up in %d of %d periods: %v", held, periods, err)
	}
	if err := cage.Free(starved); err != nil {
		t.Fatal(err)
	}
	if _, after := state(); after != before {
		t.Errorf("somebody was elected:\nbefore: %s\nafter:  %s\n%s", before, after, c.Tails(3000))
	}
	if err := load.Pause(time.Minute); err != nil {
		t.Error(err)
	}
	if err := rig.Audit(c.Addr(), ledger, []rig.Topic{topic}, 30*time.Second); err != nil {
		t.Error(err)
	}
	if c := load.Complaints(); len(c) > 0 {
		t.Errorf("%d writes failed, such as: %s", len(c), c[0])
	}
	r := ledger.Report()
	if !r.OK() {
		t.Errorf("%s", r)
	}
	rig.Record(t, rig.Result{What: "the broker that leads the quorum has a tenth of a core for a minute, under load: no election",
		Sent: r.Sent, Acknowledged: r.Acknowledged, Lost: r.Count(history.LostWrite), Duplicated: r.Count(history.Duplicate), Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("held up in %d of %d periods of 100 ms", held, periods)})
}
