package cluster_test

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/logtest"
)

// outage describes a power cut of all brokers, after which all but the last one are restored from disk snapshots. The
// snapshots have ten records, so only the last broker has the eleventh.
type outage struct {
	brokers       int
	age           time.Duration // The snapshots are this much older than the eleventh record.
	isNotRestored bool          // All brokers keep their disks.

	// These are optional. `write` writes the eleventh record. `whileDown` runs while all brokers are down, and `whileAway`
	// while only the last one is.
	write                func(*brokertest.Cluster, *kgo.Client)
	whileDown, whileAway func(*brokertest.Cluster)
}

// play returns the cluster after the outage, and its last broker.
func (o outage) play(t *testing.T) (f *brokertest.Cluster, good *brokertest.Broker) {
	f = brokertest.New(t, brokertest.Options{Brokers: o.brokers, Seed: 5003, AdminListeners: true})
	f.StartAll()
	c := f.Client()
	defer c.Close()
	f.CreateOn(c, "orders", 1, "2", []int32{1, 2, 3}[:o.brokers]...)
	f.Produce(c, "orders", 0, 0, 10)
	<-time.After(5 * time.Second)
	good, early := f.Brokers[o.brokers-1], f.Brokers[:o.brokers-1]
	var snapshots []*vfs.Mem
	for _, b := range early {
		snapshots = append(snapshots, b.CopyDisk())
	}
	<-time.After(o.age)
	if o.write == nil {
		f.Produce(c, "orders", 0, 10, 11)
	} else {
		o.write(f, c)
	}
	for _, b := range slices.Backward(f.Brokers) {
		b.PowerCut(1)
	}
	for i, b := range early {
		if !o.isNotRestored {
			b.RestoreDisk(snapshots[i])
		}
	}
	if o.whileDown != nil {
		o.whileDown(f)
	}
	startFor(time.Minute, early...)
	<-time.After(20 * time.Second)
	if o.whileAway != nil {
		o.whileAway(f)
	}
	f.StartAll()
	<-time.After(10 * time.Second)
	return f, good
}

func TestRestored_TheGoodCopySetsItsTailAside(t *testing.T) {
	for _, x := range []struct {
		brokers      int
		age          time.Duration
		cause, check string
	}{
		{2, 0, "tail-set-aside", "set aside"},
		{3, 0, "tail-set-aside", "set aside"},
		{3, 125 * time.Second, "records-lost", "losses"},
	} {
		brokertest.Bubble(t, func(t *testing.T) {
			f, good := outage{brokers: x.brokers, age: x.age}.play(t)
			defer f.StopAll()
			if _, ledger := f.Brokers[0].Get("/v1/losses"); strings.Count(ledger, x.cause) != 1 {
				t.Errorf("%+v: the ledger is %s", x, ledger)
			}
			if c := f.Brokers[0].Check(x.check); !strings.Contains(c.Reason, "orders-0 offsets 10 to 10") || c.Damage != (x.age > 0) {
				t.Errorf("%+v: health says %+v", x, c)
			}
			if len(good.Tails()) != 1 {
				t.Fatalf("%+v: set aside: %q", x, good.Tails())
			}
			kept, err := vfs.ReadFile(good.Env.FS, path.Join(good.Tails()[0], "00000000000000000010.log"), 1<<10)
			if err != nil || !strings.HasSuffix(string(kept), "10\x00") {
				t.Errorf("%+v: kept %q, %v", x, kept, err)
			}
			c := f.Client()
			defer c.Close()
			f.AwaitISR(c, "orders", 0, x.brokers)
		})
	}
}

// The follower sets its tail aside while the other voters' disks hang, so the controller cannot store the ledger entry.
func TestRestored_HealthNamesATailUntilTheLedgerHasIt(t *testing.T) {
	for age, isProblem := range map[time.Duration]bool{0: false, 125 * time.Second: true} {
		brokertest.Bubble(t, func(t *testing.T) {
			returnAndHang := func(f *brokertest.Cluster) {
				good := f.Brokers[2]
				f.StartAll()
				for began := time.Now(); len(good.Tails()) == 0 && time.Since(began) < time.Minute; {
					<-time.After(time.Millisecond)
				}
				for _, b := range f.Brokers[:2] {
					b.HangDisk(3 * time.Second)
				}
				<-time.After(2 * time.Second)
				if c := good.Check("set aside here"); !strings.Contains(c.Reason, "orders-0 offsets 10 to 10") || c.Damage != isProblem {
					t.Errorf("age %v: health says %+v, want offset 10 named, as a problem: %t", age, c, isProblem)
				}
			}
			f, good := outage{brokers: 3, age: age, whileAway: returnAndHang}.play(t)
			defer f.StopAll()
			_, ledger := good.Get("/v1/losses")
			if c := good.Check("set aside here"); c.Reason != "" || !strings.Contains(ledger, "orders-0 offsets 10 to 10") {
				t.Errorf("age %v: health says %+v and the ledger is %s, want the tail only in the ledger", age, c, ledger)
			}
		})
	}
}

// Snapshots taken just before the write look like a power cut in which only one broker had fsynced the record. Only
// the record's append time, and not its timestamp, may decide whether it is reported as lost.
func TestRestored_TheTimeOfTheAppendCounts(t *testing.T) {
	for _, x := range []struct {
		name                string
		age, producer, down time.Duration
		cause               string
	}{
		{"a producer's clock is ahead", 0, 50 * time.Minute, 0, "tail-set-aside"},
		{"the power stays off for long", 0, 0, 30 * time.Minute, "tail-set-aside"},
		{"a back-fill", 125 * time.Second, -time.Hour, 0, "records-lost"},
	} {
		brokertest.Bubble(t, func(t *testing.T) {
			write := func(f *brokertest.Cluster, c *kgo.Client) { produceAt(f, c, "orders", time.Now().Add(x.producer)) }
			f, _ := outage{brokers: 3, age: x.age, write: write, whileDown: func(*brokertest.Cluster) { <-time.After(x.down) }}.play(t)
			defer f.StopAll()
			if _, ledger := f.Brokers[0].Get("/v1/losses"); strings.Count(ledger, x.cause) != 1 {
				t.Errorf("%s: the ledger is %s", x.name, ledger)
			}
		})
	}
}

// The leader dies with a record that no other replica has. Each case is something that the other brokers do before
// the leader returns.
func TestRestored_AnOrdinaryFailOverSetsNothingAside(t *testing.T) {
	for name, meanwhile := range map[string]func(*brokertest.Cluster, *kgo.Client){
		"nothing": func(*brokertest.Cluster, *kgo.Client) {},
		"die in turn": func(f *brokertest.Cluster, c *kgo.Client) {
			for _, b := range f.Brokers[1:3] {
				b.PowerCut(2)
				startFor(time.Minute, b)
				<-time.After(5 * time.Second)
				f.AwaitISR(c, "orders", 0, 2)
			}
		},
		"all stop in order": func(f *brokertest.Cluster, _ *kgo.Client) {
			f.StopAll()
			startFor(time.Minute, f.Brokers[1:]...)
		},
	} {
		brokertest.Bubble(t, func(t *testing.T) {
			f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 5004, AdminListeners: true})
			c, leader := f.Client(), f.Brokers[0]
			f.CreateOn(c, "orders", 1, "2", 1, 2, 3)
			f.Produce(c, "orders", 0, 0, 10)
			slowLink(leader, time.Hour)
			c.Produce(context.Background(), &kgo.Record{Topic: "orders", Value: []byte("tail")}, nil)
			<-time.After(200 * time.Millisecond)
			leader.PowerCut(1)
			c.Close()
			slowLink(leader, 0)
			c = f.Client()
			defer c.Close()
			f.Produce(c, "orders", 0, 10, 11)
			meanwhile(f, c)
			leader.Log = &logtest.Buffer{}
			f.StartAll()
			f.AwaitISR(c, "orders", 0, 3)
			if cut := strings.Contains(leader.Log.String(), "removed records"); !cut || len(leader.Tails()) > 0 {
				t.Errorf("%s: cut %v, set aside %q", name, cut, leader.Tails())
			}
		})
	}
}

// The backups are of a stopped cluster, so both diverging histories continue with the same Raft terms and leader
// epochs.
func TestRestored_TwoHistoriesAreNotJoined(t *testing.T) {
	for _, x := range []struct{ brokers, topics, restarts int }{{3, 0, 0}, {3, 20, 0}, {3, 20, 1}, {4, 20, 0}, {4, 20, 1}} {
		brokertest.Bubble(t, func(t *testing.T) {
			f := brokertest.Start(t, brokertest.Options{Brokers: x.brokers, Seed: 5005, AdminListeners: true})
			good, restored := f.Brokers[x.brokers-1], f.Brokers[:x.brokers-1]
			c := f.Client()
			f.CreateOn(c, "orders", 1, "2", 1, 2, int32(good.ID))
			f.StopAll()
			var backups []*vfs.Mem
			for _, b := range restored {
				backups = append(backups, b.CopyDisk())
			}
			f.StartAll()
			f.AwaitISR(c, "orders", 0, 3)
			if x.topics == 0 { // makes the intact broker's metadata log the longer one
				for i := range 20 {
					f.CreateOn(c, fmt.Sprint("own", i), 1, "1", 1)
				}
				<-time.After(2 * time.Second)
			}
			f.Produce(c, "orders", 0, 0, 1)
			c.Close()
			for _, b := range slices.Backward(f.Brokers) {
				b.PowerCut(1)
			}
			for i, b := range restored {
				b.RestoreDisk(backups[i])
			}
			startFor(time.Minute, restored...)
			c = f.Client()
			for i := range x.topics {
				f.CreateOn(c, fmt.Sprint("other", i), 1, "1", 1)
			}
			c.Close()
			for range x.restarts {
				f.StopAll()
				startFor(time.Minute, restored...)
			}
			good.Log = &logtest.Buffer{}
			if err := startFor(20*time.Second, good)[0]; err == nil || !strings.Contains(good.Log.String(), "different histories") {
				t.Fatalf("%+v: the good copy starts with %v, and says %s", x, err, good.Log)
			}
			f.StopAll()
			if _, err := good.RecoverCluster(); err != nil {
				t.Fatal(err)
			}
			startFor(time.Minute, good)
			brokertest.WantValues(t, f.ReadAll("orders", 0, 1), brokertest.Numbers(0, 1))
		})
	}
}

func TestRestored_AReplicaThatWasReplacedMeanwhileIsKept(t *testing.T) {
	for down, kept := range map[int]int{1: 0, 3: 1} {
		brokertest.Bubble(t, func(t *testing.T) {
			f := brokertest.Start(t, brokertest.Options{Brokers: 4, Seed: 5006, AdminListeners: true,
				Settings: []string{"broker.replace.after.ms", "10000"}})
			c, good := f.Client(), f.Brokers[0]
			defer c.Close()
			f.CreateOn(c, "orders", 1, "2", 1, 2, 3)
			f.Produce(c, "orders", 0, 0, 10)
			for _, b := range f.Brokers[:down] {
				b.PowerCut(1)
			}
			startFor(time.Minute, f.Brokers[1:down]...)
			<-time.After(time.Minute)
			for range 2 {
				f.StartAll()
				said := good.Check("directories").Reason
				if strays := good.Files("", "-stray"); len(strays) != kept || (said != "") != (kept > 0) {
					t.Errorf("%d were down: kept %q, and health says %q", down, strays, said)
				}
				good.PowerCut(2)
			}
		})
	}
}
