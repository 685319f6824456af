package cluster_test

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/serving/report"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
	"holdfast/tests/harness/polling"
)

// wantNoProblem checks that no running broker has a failing health check.
func wantNoProblem(f *brokertest.Cluster, c *kgo.Client) {
	f.T.Helper()
	for _, b := range f.Brokers {
		if b.Node == nil {
			continue
		}
		for _, check := range brokertest.StatusOf(f.T, c.Broker(int(b.ID)), b.ID).Checks {
			if !check.OK || check.Damage {
				f.T.Errorf("broker %d: %+v", b.ID, check)
			}
		}
	}
}

// A topic is deleted and a new topic takes its name. After every disk is replaced and all brokers lose power, both
// topics must still have every record.
func TestHidden_OutlivesEveryDisk(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 3601})
		c := f.Client()
		f.CreateTopic(c, "orders", 1, 3)
		f.Produce(c, "orders", 0, 0, 30)
		id := brokertest.SoftDelete(t, c, "orders")
		f.CreateTopic(c, "orders", 1, 3)
		f.Produce(c, "orders", 0, 100, 110)
		for round, b := range f.Brokers {
			b.Kill(uint64(round))
			b.Env = f.World.Host(b.Host, uint64(round)+50) // a new disk
			f.StartAll()
			f.AwaitISR(c, "orders", 0, 3)
			f.AwaitVoters(c, 3, b.Node.Identity().DirectoryID)
			<-time.After(5 * time.Second)
		}
		for i, b := range f.Brokers {
			b.PowerCut(uint64(i))
		}
		f.StartAll()
		brokertest.UndeleteAs(t, c, id, "before")
		f.Produce(c, "before", 0, 30, 40)
		f.AwaitISR(c, "before", 0, 3)
		brokertest.WantValues(t, f.ReadAll("before", 0, 40), brokertest.Numbers(0, 40))
		brokertest.WantValues(t, f.ReadAll("orders", 0, 10), brokertest.Numbers(100, 110))
		for _, b := range f.Brokers {
			if check := brokertest.CheckOf(t, c, b.ID, "directories"); check.Reason != "" {
				t.Errorf("broker %d: %s", b.ID, check.Reason)
			}
		}
	})
}

// A follower is down while a topic is deleted, recreated, and undeleted under another name. After its restart the
// follower must have both topics in full.
func TestHidden_AFollowerHearsLate(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 3602})
		c, late := f.Client(), f.Brokers[2]
		defer c.Close()
		f.CreateOn(c, "orders", 1, "1", 1, 3)
		f.Produce(c, "orders", 0, 0, 10)
		late.Kill(1)
		f.Produce(c, "orders", 0, 10, 20)
		id := brokertest.SoftDelete(t, c, "orders")
		f.CreateOn(c, "orders", 1, "1", 1, 3)
		f.Produce(c, "orders", 0, 100, 110)
		brokertest.UndeleteAs(t, c, id, "before")
		f.StartAll()
		f.AwaitISR(c, "orders", 0, 2)
		f.AwaitISR(c, "before", 0, 2)
		f.Brokers[0].Kill(2)
		brokertest.WantValues(t, f.ReadAll("before", 0, 20), brokertest.Numbers(0, 20))
		brokertest.WantValues(t, f.ReadAll("orders", 0, 10), brokertest.Numbers(100, 110))
	})
}

// A deleted topic must survive when the cluster is recovered from the last of three brokers.
func TestHidden_OutlivesTheMajority(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 3603})
		c, left := f.Client(), f.Brokers[0]
		defer func() { c.Close() }()
		f.CreateTopic(c, "orders", 1, 3)
		f.Produce(c, "orders", 0, 0, 10)
		id := brokertest.SoftDelete(t, c, "orders")
		f.CreateTopic(c, "orders", 1, 3)
		f.Produce(c, "orders", 0, 100, 110)
		for i, b := range f.Brokers {
			b.PowerCut(uint64(i))
		}
		if _, err := left.RecoverCluster(); err != nil {
			t.Fatal(err)
		}
		if err := left.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Close()
		c = f.Client(kgo.SeedBrokers(left.Address()))
		brokertest.UndeleteAs(t, c, id, "before")
		brokertest.WantValues(t, f.ReadAll("before", 0, 10), brokertest.Numbers(0, 10))
		brokertest.WantValues(t, f.ReadAll("orders", 0, 10), brokertest.Numbers(100, 110))
	})
}

// Retention must pause while a topic is deleted, also across a restart, and for the same length of time after the
// undelete. Then it must resume.
func TestHidden_RetentionWaits(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 3604, "log.retention.check.interval.ms", "1000")
		r.MustStart()
		c := r.Client()
		r.CreateTopic(c, "t", 1, "retention.ms", "10000")
		r.ProduceN(c, "t", 0, 5)
		id := brokertest.SoftDelete(t, c, "t")
		<-time.After(30 * time.Second)
		r.Kill(1)
		r.MustStart()
		<-time.After(30 * time.Second)
		brokertest.UndeleteAs(t, c, id, "t")
		<-time.After(50 * time.Second)
		if start, end := brokertest.LogBounds(r.T, c, "t"); start != 0 || end != 5 {
			t.Errorf("it has the offsets from %d to %d", start, end)
		}
		<-time.After(time.Minute)
		if start, _ := brokertest.LogBounds(r.T, c, "t"); start != 5 {
			t.Errorf("after the hold it begins at %d", start)
		}
	})
}

// A transaction that was open when a topic was deleted must still write its marker to that topic.
func TestHidden_GetsItsMarkers(t *testing.T) {
	fixture.InVersion(t, 2, func(t *testing.T, version int) {
		f := fixture.StartTxnCluster(t, version)
		p := f.Producer("shop")
		p.Open("1", "a", "b")
		id := brokertest.SoftDelete(t, f.Admin, "b")
		p.MustEnd(kgo.TryCommit)
		polling.Within(5*time.Second).Until(f.T, "the transaction completes", func() bool {
			return f.Describe("shop").State == "CompleteCommit"
		})
		brokertest.UndeleteAs(t, f.Admin, id, "b")
		f.WantCommitted([]string{"1"}, "a", "b")
	})
}

// Reports and metrics must leave deleted topics out. A deleted topic without a leader or with an out-of-sync
// replica causes only a warning.
func TestHidden_OnlyWarnsWithoutCopies(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 3605, AdminListeners: true})
		c := f.Client()
		f.CreateOn(c, "stays", 1, "1", 1, 2)
		f.CreateOn(c, "doomed-alone", 1, "1", 3)
		f.CreateOn(c, "doomed-pair", 2, "1", 1, 3)
		alone := brokertest.SoftDelete(t, c, "doomed-alone")
		brokertest.SoftDelete(t, c, "doomed-pair")
		warnings := func() string {
			return brokertest.CheckOf(t, c, 1, "deleted topics").Reason + brokertest.CheckOf(t, c, 2, "deleted topics").Reason
		}
		if got := warnings(); got != "" {
			t.Errorf("while all is well: %s", got)
		}
		f.Brokers[2].Kill(1)
		<-time.After(15 * time.Second)
		const want = "1 of their partitions have no leader, and 2 have a replica that is not in sync: doomed-alone, doomed-pair."
		if got := warnings(); !strings.HasPrefix(got, want) {
			t.Errorf("the warning: %s", got)
		}
		wantNoProblem(f, c)
		for _, b := range f.Brokers[:2] {
			list := brokertest.ReportAs[report.PartitionStatuses](t, c, b.ID, "/v1/partitions").Partitions
			if topics := brokertest.StatusOf(t, c.Broker(int(b.ID)), b.ID).Topics; topics != 1 || len(list) != 1 {
				t.Errorf("broker %d counts %d topics, and lists %+v", b.ID, topics, list)
			}
			_, metrics := b.Get("/metrics")
			if strings.Contains(metrics, "doomed") || !strings.Contains(metrics, "offlinepartitionscount 0") {
				t.Errorf("the metrics of broker %d: %s", b.ID, metrics)
			}
		}
		brokertest.UndeleteAs(t, c, alone, "back") // once undeleted, the topic can be given to `topic recover`
		if got := warnings(); !strings.HasPrefix(got, "0 of their partitions have no leader") {
			t.Errorf("the warning after an undelete: %s", got)
		}
	})
}

// If the log of a deleted topic cannot be opened, the broker must warn without failing a health check.
func TestHidden_OnlyWarnsOfDamage(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 1, Seed: 3606})
		c, b := f.Client(), f.Brokers[0]
		defer c.Close()
		f.CreateTopic(c, "t", 1, 1)
		f.Produce(c, "t", 0, 0, 3)
		brokertest.SoftDelete(t, c, "t")
		if err := b.Stop(); err != nil {
			t.Fatal(err)
		}
		if err := b.Env.FS.Remove(path.Join(brokertest.DataDir, "t-0", fmt.Sprintf("%020d.log", 0))); err != nil {
			t.Fatal(err)
		}
		f.StartAll()
		if got := brokertest.CheckOf(t, c, 1, "deleted topics").Reason; !strings.Contains(got, "every record: t-0.") {
			t.Errorf("the warning: %s", got)
		}
		wantNoProblem(f, c)
	})
}

// If the open file limit is too low for all logs, the logs of deleted topics must be the ones that stay closed.
func TestHidden_OpensLast(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 3607)
		r.MustStart()
		c := r.Client()
		brokertest.AlterCluster(t, kadm.NewClient(c), "deletion.paused", "true") // otherwise the deleted topics are purged
		for i := range 4 {
			r.CreateTopic(c, fmt.Sprint("old", i), 20)
			brokertest.SoftDelete(t, c, fmt.Sprint("old", i))
			r.CreateTopic(c, fmt.Sprint("new", i), 1)
		}
		if err := r.Stop(); err != nil {
			t.Fatal(err)
		}
		r.World.Network.Kill("broker")
		r.Env.Env.FS = vfs.FewFiles{FS: r.Env.Disk, Most: 160} // 40 of these file descriptors are for logs
		r.MustStart()
		<-time.After(5 * time.Second)
		if check := brokertest.CheckOf(t, c, 1, "open files"); check.Reason != "" ||
			brokertest.CheckOf(t, c, 1, "deleted topics").Reason == "" {
			t.Errorf("other logs are closed, or none: %s", check.Reason)
		}
	})
}
