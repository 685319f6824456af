//go:build rig

package badinput_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/internal/trial/history"
	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// TestCluster_FullDisk fills the disk of one broker of three under load: others lead
// what it led, nobody waits for it, and it is in sync again by itself when there is
// space. Nothing that was acknowledged is lost on the way.
func TestCluster_FullDisk(t *testing.T) {
	disk := rig.NewDisk(t, 1<<10)
	began := time.Now()
	dir := rig.TempDir(t)
	c := cluster.Run(t, cluster.Options{Dir: filepath.Join(dir, "c"), Target: rig.DefaultTarget(t), Roots: []string{disk.Path(), filepath.Join(dir, "2"), filepath.Join(dir, "3")}})
	topic := rig.Topic{Name: "t", Partitions: 3, Replicas: 3}
	if err := c.CreateTopics(topic); err != nil {
		t.Fatal(err)
	}
	ledger := rig.NewLedger()
	load := rig.StartLoad(t, c.Addr(), ledger, rig.Seed(t), []rig.WriterSpec{{Name: "w", Topics: []rig.Topic{topic}, SizeMin: 500, SizeMax: 1500, Window: 64, Pace: time.Millisecond}})
	defer load.Stop()
	wait := func(more int64) {
		t.Helper()
		if err := load.WaitAcks(more, 30*time.Second); err != nil {
			t.Fatalf("%v\n%s", err, c.Tails(2000))
		}
	}
	wait(1000)

	ballast := filepath.Join(disk.Path(), "ballast")
	occupy(t, disk.Path(), ballast, 10<<20)
	filled := time.Now()
	err := c.Await(30*time.Second, func(ctx context.Context) error {
		list, err := c.Partitions(ctx, topic.Name, c.Nodes[1])
		for _, p := range list {
			if p.Leader == 1 || p.Has(1) {
				return fmt.Errorf("partition %d: %s", p.Index, p)
			}
		}
		return err
	})
	if err != nil {
		t.Fatalf("the broker without space is still in sync: %v", err)
	}
	aside := time.Since(filled)
	wait(2000)
	health, err := c.Nodes[0].Healthz(context.Background())
	said := c.Nodes[0].Said("disk is nearly full")
	if err != nil || len(said) == 0 {
		t.Errorf("the broker does not say that its disk is full: %v %s", err, health)
	}
	t.Logf("it says: %s", strings.Join(said, "; "))

	if err := os.Remove(ballast); err != nil {
		t.Fatal(err)
	}
	freed := time.Now()
	if err := c.WaitISR(30*time.Second, topic.Name); err != nil {
		t.Fatalf("it does not come back: %v", err)
	}
	back := time.Since(freed)
	wait(1000)
	if err := load.Pause(time.Minute); err != nil {
		t.Error(err)
	}
	c.Node(2).Kill() // what is read now is what the full one holds, and one more
	if err := rig.Audit(c.Addr(), ledger, []rig.Topic{topic}, 30*time.Second); err != nil {
		t.Error(err)
	}
	r := ledger.Report()
	if !r.OK() {
		t.Errorf("%s", r)
	}
	rig.Record(t, rig.Result{
		What: "the disk of one broker of three fills under load: others lead, writes go on, it is in sync again by itself",
		Sent: r.Sent, Acknowledged: r.Acknowledged, Lost: r.Count(history.LostWrite), Duplicated: r.Count(history.Duplicate), Seconds: time.Since(began).Seconds(),
		Figures: fmt.Sprintf("nobody waits for it after %v, in sync %v after space returned", aside.Round(time.Millisecond), back.Round(time.Millisecond)),
	})
}

// occupy leaves so many bytes free.
func occupy(t *testing.T, mount, path string, left int64) {
	t.Helper()
	var st unix.Statfs_t
	if err := unix.Statfs(mount, &st); err != nil {
		t.Fatal(err)
	}
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if n := int64(st.Bavail)*st.Bsize - left; n > 0 {
		if err := unix.Fallocate(int(f.Fd()), 0, 0, n); err != nil {
			t.Fatal(err)
		}
	}
}
