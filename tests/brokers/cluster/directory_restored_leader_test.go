package cluster_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
)

// The only voter is restored from a backup after which only records were written, so both brokers have the same
// metadata. The follower must report that its leader lacks records.
func TestCopies_AReplicaSaysThatItsRestoredLeaderLacksRecords(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 2, Seed: 3420, AdminListeners: true})
		voter, observer := f.Brokers[0], f.Brokers[1]
		c := f.Client()
		f.CreateTopic(c, "orders", 2, 2)
		led := int32(0)
		if f.Leader(c, "orders", led) != voter {
			led = 1
		}
		f.Produce(c, "orders", led, 0, 10)
		<-time.After(5 * time.Second)
		backup := voter.CopyDisk()
		f.Produce(c, "orders", led, 10, 20)
		<-time.After(5 * time.Second)
		voter.Kill(1)
		observer.Kill(2)
		voter.RestoreDisk(backup)
		if err := startFor(time.Minute, voter)[0]; err != nil {
			t.Fatal(err)
		}
		f.StartAll()
		<-time.After(10 * time.Second)
		if _, said := observer.Get("/v1/status"); !strings.Contains(said, "from offset 10") || !strings.Contains(said, "only copy") {
			t.Errorf("the intact broker says %s", said)
		}

		f.StopAll()
		if _, err := observer.RecoverCluster(); err != nil {
			t.Fatal(err)
		}
		voter.Env = f.World.Host(voter.Host, 3499)
		f.StartAll()
		f.ReadAll("orders", led, 20)
	})
}

// A leader has no epochs below its log start, so it cannot say whether it ever had the records of a follower that ends there.
func TestRestored_AFollowerBelowTheLogStartKeepsItsRecords(t *testing.T) {
	for name, isRestored := range map[string]bool{"restored leader": true, "power cut": false} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				f, late := clusterTrimmedPastFollower(t, isRestored)
				defer f.StopAll()
				if !isRestored {
					c := f.Client()
					defer c.Close()
					f.AwaitISR(c, "orders", 0, 3)
					return
				}
				if c := late.Check("diverged"); !strings.Contains(c.Reason, "orders-0 from offset 0, which cannot be compared") {
					t.Errorf("health says %+v", c)
				}
				f.Must(late.Stop())
				if got := len(late.Pairs("orders-0")); got != 11 {
					t.Errorf("the follower has %d records, want 11", got)
				}
			})
		})
	}
}

// clusterTrimmedPastFollower returns three brokers that have lost power at offset 11. The first two have then trimmed the
// log to offset 15, before the last one returned. With isRestored, those two ran on snapshots with only ten records.
func clusterTrimmedPastFollower(t *testing.T, isRestored bool) (f *brokertest.Cluster, late *brokertest.Broker) {
	f = brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 5003, AdminListeners: true})
	early, late := f.Brokers[:2], f.Brokers[2]
	c := f.Client()
	defer c.Close()
	f.CreateOn(c, "orders", 1, "2", 1, 2, 3)
	f.Produce(c, "orders", 0, 0, 10)
	<-time.After(5 * time.Second)
	snapshots := []*vfs.Mem{early[0].CopyDisk(), early[1].CopyDisk()}
	<-time.After(4 * time.Minute)
	f.Produce(c, "orders", 0, 10, 11)
	<-time.After(5 * time.Second)
	for _, b := range slices.Backward(f.Brokers) {
		b.PowerCut(1)
	}
	if isRestored {
		early[0].RestoreDisk(snapshots[0])
		early[1].RestoreDisk(snapshots[1])
	}
	startFor(time.Minute, early...)
	<-time.After(20 * time.Second)
	producer := f.Client()
	defer producer.Close()
	for range 10 {
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("new")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	var trim kadm.Offsets
	trim.AddOffset("orders", 0, 15, -1)
	if trimmed, err := kadm.NewClient(producer).DeleteRecords(t.Context(), trim); err != nil || trimmed.Error() != nil {
		t.Fatalf("trim: %v, %v", trimmed, err)
	}
	f.StartAll()
	<-time.After(10 * time.Second)
	return f, late
}
