package brokers_test

import (
	"context"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/admin"
)

// softDelete deletes a topic, which can still be undeleted, and returns its id.
func softDelete(t *testing.T, c *kgo.Client, topic string) [16]byte {
	t.Helper()
	gone, err := kadm.NewClient(c).DeleteTopic(context.Background(), topic)
	if err != nil {
		t.Fatalf("delete %s: %v", topic, err)
	}
	c.PurgeTopicsFromClient(topic) // the client has cached the topic id
	return gone.ID
}

// undeleteAs undeletes the topic with the given id under `name`.
func undeleteAs(t *testing.T, c *kgo.Client, id [16]byte, name string) {
	t.Helper()
	x := kmsg.CreateTopicsRequestTopic{Topic: name}
	x.UnknownTags.Set(wire.UndeleteTag, id[:])
	q := &kmsg.CreateTopicsRequest{TimeoutMillis: 30_000, Topics: []kmsg.CreateTopicsRequestTopic{x}}
	if p := request[*kmsg.CreateTopicsResponse](t, c, q).Topics[0]; p.ErrorCode != 0 {
		t.Fatalf("undelete as %s: %v: %s", name, kafka.ErrorCode(p.ErrorCode), *p.ErrorMessage)
	}
}

// wantNoProblem checks that no running broker has a failing health check.
func wantNoProblem(f *flock, c *kgo.Client) {
	f.t.Helper()
	for _, b := range f.boxes {
		if b.node == nil {
			continue
		}
		for _, check := range statusOf(f.t, c.Broker(int(b.id)), b.id).Checks {
			if !check.OK || check.Damage {
				f.t.Errorf("broker %d: %+v", b.id, check)
			}
		}
	}
}

// A topic is deleted and a new topic takes its name. After every disk is replaced and all brokers lose power, both
// topics must still have every record.
func TestHidden_OutlivesEveryDisk(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 3601, 3)
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 0, 30)
		id := softDelete(t, c, "orders")
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 100, 110)
		for round, b := range f.boxes {
			b.kill(uint64(round))
			b.ground = f.world.Host(b.host, uint64(round)+50) // a new disk
			f.startAll()
			f.awaitISR(c, "orders", 0, 3)
			f.awaitVoters(c, 3, b.node.Identity().DirectoryID)
			<-time.After(5 * time.Second)
		}
		for i, b := range f.boxes {
			b.powerCut(uint64(i))
		}
		f.startAll()
		undeleteAs(t, c, id, "before")
		f.produce(c, "before", 0, 30, 40)
		f.awaitISR(c, "before", 0, 3)
		wantValues(t, f.readAll("before", 0, 40), numbers(0, 40))
		wantValues(t, f.readAll("orders", 0, 10), numbers(100, 110))
		for _, b := range f.boxes {
			if check := checkOf(t, c, b.id, "directories"); check.Reason != "" {
				t.Errorf("broker %d: %s", b.id, check.Reason)
			}
		}
	})
}

// A follower is down while a topic is deleted, recreated, and undeleted under another name. After its restart the
// follower must have both topics in full.
func TestHidden_AFollowerHearsLate(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 3602, 3)
		f.startAll()
		defer f.stopAll()
		c, late := f.client(), f.boxes[2]
		defer c.Close()
		f.createOn(c, "orders", 1, "1", 1, 3)
		f.produce(c, "orders", 0, 0, 10)
		late.kill(1)
		f.produce(c, "orders", 0, 10, 20)
		id := softDelete(t, c, "orders")
		f.createOn(c, "orders", 1, "1", 1, 3)
		f.produce(c, "orders", 0, 100, 110)
		undeleteAs(t, c, id, "before")
		f.startAll()
		f.awaitISR(c, "orders", 0, 2)
		f.awaitISR(c, "before", 0, 2)
		f.boxes[0].kill(2)
		wantValues(t, f.readAll("before", 0, 20), numbers(0, 20))
		wantValues(t, f.readAll("orders", 0, 10), numbers(100, 110))
	})
}

// A deleted topic must survive when the cluster is recovered from the last of three brokers.
func TestHidden_OutlivesTheMajority(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 3603, 3)
		f.startAll()
		defer f.stopAll()
		c, left := f.client(), f.boxes[0]
		defer func() { c.Close() }()
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 0, 10)
		id := softDelete(t, c, "orders")
		f.createTopic(c, "orders", 1, 3)
		f.produce(c, "orders", 0, 100, 110)
		for i, b := range f.boxes {
			b.powerCut(uint64(i))
		}
		if _, err := left.foundAnew(); err != nil {
			t.Fatal(err)
		}
		if err := left.start(t.Context()); err != nil {
			t.Fatal(err)
		}
		c.Close()
		c = f.client(kgo.SeedBrokers(left.address()))
		undeleteAs(t, c, id, "before")
		wantValues(t, f.readAll("before", 0, 10), numbers(0, 10))
		wantValues(t, f.readAll("orders", 0, 10), numbers(100, 110))
	})
}

// Retention must pause while a topic is deleted, also across a restart, and for the same length of time after the
// undelete. Then it must resume.
func TestHidden_RetentionWaits(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 3604, "log.retention.check.interval.ms", "1000")
		r.mustStart()
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		r.createTopic(c, "t", 1, "retention.ms", "10000")
		r.produceN(c, "t", 0, 5)
		id := softDelete(t, c, "t")
		<-time.After(30 * time.Second)
		r.kill(1)
		r.mustStart()
		<-time.After(30 * time.Second)
		undeleteAs(t, c, id, "t")
		<-time.After(50 * time.Second)
		if start, end := r.marks(c, "t"); start != 0 || end != 5 {
			t.Errorf("it has the offsets from %d to %d", start, end)
		}
		<-time.After(time.Minute)
		if start, _ := r.marks(c, "t"); start != 5 {
			t.Errorf("after the hold it begins at %d", start)
		}
	})
}

// A transaction that was open when a topic was deleted must still write its marker to that topic.
func TestHidden_GetsItsMarkers(t *testing.T) {
	inVersion(t, 2, func(t *testing.T, version int) {
		f := startTxnFlock(t, version)
		p := f.producer("shop")
		p.open("1", "a", "b")
		id := softDelete(t, f.admin, "b")
		p.mustEnd(kgo.TryCommit)
		f.within(5*time.Second, "the transaction completes", func() bool { return f.describe("shop").State == "CompleteCommit" })
		undeleteAs(t, f.admin, id, "b")
		f.wantCommitted([]string{"1"}, "a", "b")
	})
}

// Reports and metrics must leave deleted topics out. A deleted topic without a leader or with an out-of-sync
// replica causes only a warning.
func TestHidden_OnlyWarnsWithoutCopies(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 3605, 3)
		f.doors = true
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createOn(c, "stays", 1, "1", 1, 2)
		f.createOn(c, "doomed-alone", 1, "1", 3)
		f.createOn(c, "doomed-pair", 2, "1", 1, 3)
		alone := softDelete(t, c, "doomed-alone")
		softDelete(t, c, "doomed-pair")
		warnings := func() string {
			return checkOf(t, c, 1, "deleted topics").Reason + checkOf(t, c, 2, "deleted topics").Reason
		}
		if got := warnings(); got != "" {
			t.Errorf("while all is well: %s", got)
		}
		f.boxes[2].kill(1)
		<-time.After(15 * time.Second)
		const want = "1 of their partitions have no leader, and 2 have a replica that is not in sync: doomed-alone, doomed-pair."
		if got := warnings(); !strings.HasPrefix(got, want) {
			t.Errorf("the warning: %s", got)
		}
		wantNoProblem(f, c)
		for _, b := range f.boxes[:2] {
			list := reportAs[admin.PartitionStatuses](t, c, b.id, "/v1/partitions").Partitions
			if topics := statusOf(t, c.Broker(int(b.id)), b.id).Topics; topics != 1 || len(list) != 1 {
				t.Errorf("broker %d counts %d topics, and lists %+v", b.id, topics, list)
			}
			_, metrics := f.get(b, "/metrics")
			if strings.Contains(metrics, "doomed") || !strings.Contains(metrics, "offlinepartitionscount 0") {
				t.Errorf("the metrics of broker %d: %s", b.id, metrics)
			}
		}
		undeleteAs(t, c, alone, "back") // once undeleted, the topic can be given to `topic recover`
		if got := warnings(); !strings.HasPrefix(got, "0 of their partitions have no leader") {
			t.Errorf("the warning after an undelete: %s", got)
		}
	})
}

// If the log of a deleted topic cannot be opened, the broker must warn without failing a health check.
func TestHidden_OnlyWarnsOfDamage(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 3606, 1)
		f.startAll()
		defer f.stopAll()
		c, b := f.client(), f.boxes[0]
		defer c.Close()
		f.createTopic(c, "t", 1, 1)
		f.produce(c, "t", 0, 0, 3)
		softDelete(t, c, "t")
		if err := b.stop(); err != nil {
			t.Fatal(err)
		}
		if err := b.ground.FS.Remove(path.Join(dataDir, "t-0", fmt.Sprintf("%020d.log", 0))); err != nil {
			t.Fatal(err)
		}
		f.startAll()
		if got := checkOf(t, c, 1, "deleted topics").Reason; !strings.Contains(got, "every record: t-0.") {
			t.Errorf("the warning: %s", got)
		}
		wantNoProblem(f, c)
	})
}

// If the open file limit is too low for all logs, the logs of deleted topics must be the ones that stay closed.
func TestHidden_OpensLast(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 3607)
		r.mustStart()
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		alterCluster(t, kadm.NewClient(c), "deletion.paused", "true") // otherwise the deleted topics are purged
		for i := range 4 {
			r.createTopic(c, fmt.Sprint("old", i), 20)
			softDelete(t, c, fmt.Sprint("old", i))
			r.createTopic(c, fmt.Sprint("new", i), 1)
		}
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		r.world.Network.Kill("broker")
		r.ground.Env.FS = vfs.FewFiles{FS: r.ground.Disk, Most: 160} // 40 of these file descriptors are for logs
		r.mustStart()
		<-time.After(5 * time.Second)
		if check := checkOf(t, c, 1, "open files"); check.Reason != "" || checkOf(t, c, 1, "deleted topics").Reason == "" {
			t.Errorf("other logs are closed, or none: %s", check.Reason)
		}
	})
}
