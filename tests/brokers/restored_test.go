package brokers_test

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/serving/admin"
	"holdfast/internal/storage/datadir"
)

// restoredCluster returns a cluster with ten records on every broker, and an acknowledged eleventh record only on
// the last broker. The other brokers were restored from disk snapshots taken `age` before a power failure.
func restoredCluster(t *testing.T, brokers int, age time.Duration, level meta.FeatureLevel) (f *flock, good *box) {
	return restoredClusterWith(t, brokers, age, level, func(f *flock, c *kgo.Client) { f.produce(c, "orders", 0, 10, 11) }, func(*flock) {})
}

// restoredClusterWith is like restoredCluster, but calls `last` to write the eleventh record, and `meanwhile` while
// all brokers are down.
func restoredClusterWith(t *testing.T, brokers int, age time.Duration, level meta.FeatureLevel, last func(*flock, *kgo.Client),
	meanwhile func(*flock)) (f *flock, good *box) {
	f = newFlock(t, 5003, brokers)
	f.doors = true
	for _, b := range f.boxes {
		b.level = level
	}
	f.startAll()
	c := f.client()
	defer c.Close()
	f.createOn(c, "orders", 1, "2", []int32{1, 2, 3}[:brokers]...)
	f.produce(c, "orders", 0, 0, 10)
	<-time.After(5 * time.Second)
	good, restored := f.boxes[brokers-1], f.boxes[:brokers-1]
	var snapshots []*vfs.Mem
	for _, b := range restored {
		snapshots = append(snapshots, b.copyDisk())
	}
	<-time.After(age)
	last(f, c)
	for _, b := range slices.Backward(f.boxes) {
		b.powerCut(1)
	}
	for i, b := range restored {
		b.restore(snapshots[i])
	}
	meanwhile(f)
	startFor(time.Minute, restored...)
	<-time.After(20 * time.Second)
	f.startAll()
	<-time.After(10 * time.Second)
	return f, good
}

func (b *box) check(name string) admin.CheckStatus {
	checks := b.status().Checks
	if at := slices.IndexFunc(checks, func(c admin.CheckStatus) bool { return c.Name == name }); at >= 0 {
		return checks[at]
	}
	return admin.CheckStatus{}
}

// tails returns the directories in which the broker has set aside truncated log tails.
func (b *box) tails() (dirs []string) {
	entries, _ := b.ground.FS.ReadDir(path.Join(dataDir, datadir.KeptName))
	for _, e := range entries {
		dirs = append(dirs, path.Join(dataDir, datadir.KeptName, e.Name))
	}
	return dirs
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
		bubble(t, func(t *testing.T) {
			f, good := restoredCluster(t, x.brokers, x.age, 0)
			defer f.stopAll()
			if _, ledger := f.get(f.boxes[0], "/v1/losses"); strings.Count(ledger, x.cause) != 1 {
				t.Errorf("%+v: the ledger is %s", x, ledger)
			}
			if c := f.boxes[0].check(x.check); !strings.Contains(c.Reason, "orders-0 offsets 10 to 10") || c.Damage != (x.age > 0) {
				t.Errorf("%+v: health says %+v", x, c)
			}
			if len(good.tails()) != 1 {
				t.Fatalf("%+v: set aside: %q", x, good.tails())
			}
			kept, err := vfs.ReadFile(good.ground.FS, path.Join(good.tails()[0], "00000000000000000010.log"), 1<<10)
			if err != nil || !strings.HasSuffix(string(kept), "10\x00") {
				t.Errorf("%+v: kept %q, %v", x, kept, err)
			}
			c := f.client()
			defer c.Close()
			f.awaitISR(c, "orders", 0, x.brokers)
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
		bubble(t, func(t *testing.T) {
			last := func(f *flock, c *kgo.Client) { f.produceAt(c, "orders", time.Now().Add(x.producer)) }
			f, _ := restoredClusterWith(t, 3, x.age, 0, last, func(*flock) { <-time.After(x.down) })
			defer f.stopAll()
			if _, ledger := f.get(f.boxes[0], "/v1/losses"); strings.Count(ledger, x.cause) != 1 {
				t.Errorf("%s: the ledger is %s", x.name, ledger)
			}
		})
	}
}

func TestRestored_BelowLevel14TheDirectorySaysIt(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f, good := restoredCluster(t, 2, 0, meta.LevelDemotion)
		defer f.stopAll()
		good.powerCut(2)
		f.startAll()
		if c := good.check("set aside here"); !strings.Contains(c.Reason, "orders-0 offsets 10 to 10") {
			t.Fatalf("after a restart, health says %+v", c)
		}
		if err := good.ground.FS.RemoveAll(good.tails()[0]); err != nil {
			t.Fatal(err)
		}
		<-time.After(3 * time.Second)
		if c := good.check("set aside here"); c.Reason != "" {
			t.Errorf("without the directory, health says %+v", c)
		}
	})
}

// The leader dies with a record that no other replica has. Each case is something that the other brokers do before
// the leader returns.
func TestRestored_AnOrdinaryFailOverSetsNothingAside(t *testing.T) {
	for name, meanwhile := range map[string]func(*flock, *kgo.Client){
		"nothing": func(*flock, *kgo.Client) {},
		"die in turn": func(f *flock, c *kgo.Client) {
			for _, b := range f.boxes[1:3] {
				b.powerCut(2)
				startFor(time.Minute, b)
				<-time.After(5 * time.Second)
				f.awaitISR(c, "orders", 0, 2)
			}
		},
		"all stop in order": func(f *flock, _ *kgo.Client) {
			f.stopAll()
			startFor(time.Minute, f.boxes[1:]...)
		},
	} {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, 5004, 3)
			f.doors = true
			f.startAll()
			defer f.stopAll()
			c, leader := f.client(), f.boxes[0]
			f.createOn(c, "orders", 1, "2", 1, 2, 3)
			f.produce(c, "orders", 0, 0, 10)
			leader.slowLink(time.Hour)
			c.Produce(context.Background(), &kgo.Record{Topic: "orders", Value: []byte("tail")}, nil)
			<-time.After(200 * time.Millisecond)
			leader.powerCut(1)
			c.Close()
			leader.slowLink(0)
			c = f.client()
			defer c.Close()
			f.produce(c, "orders", 0, 10, 11)
			meanwhile(f, c)
			leader.said = &journal{}
			f.startAll()
			f.awaitISR(c, "orders", 0, 3)
			if cut := strings.Contains(leader.said.String(), "removed records"); !cut || len(leader.tails()) > 0 {
				t.Errorf("%s: cut %v, set aside %q", name, cut, leader.tails())
			}
		})
	}
}

// The backups are of a stopped cluster, so both diverging histories continue with the same Raft terms and leader
// epochs.
func TestRestored_TwoHistoriesAreNotJoined(t *testing.T) {
	for _, x := range []struct{ brokers, topics, restarts int }{{3, 0, 0}, {3, 20, 0}, {3, 20, 1}, {4, 20, 0}, {4, 20, 1}} {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, 5005, x.brokers)
			f.doors = true
			f.startAll()
			defer f.stopAll()
			good, restored := f.boxes[x.brokers-1], f.boxes[:x.brokers-1]
			c := f.client()
			f.createOn(c, "orders", 1, "2", 1, 2, int32(good.id))
			f.stopAll()
			var backups []*vfs.Mem
			for _, b := range restored {
				backups = append(backups, b.copyDisk())
			}
			f.startAll()
			f.awaitISR(c, "orders", 0, 3)
			if x.topics == 0 { // makes the intact broker's metadata log the longer one
				for i := range 20 {
					f.createOn(c, fmt.Sprint("own", i), 1, "1", 1)
				}
				<-time.After(2 * time.Second)
			}
			f.produce(c, "orders", 0, 0, 1)
			c.Close()
			for _, b := range slices.Backward(f.boxes) {
				b.powerCut(1)
			}
			for i, b := range restored {
				b.restore(backups[i])
			}
			startFor(time.Minute, restored...)
			c = f.client()
			for i := range x.topics {
				f.createOn(c, fmt.Sprint("other", i), 1, "1", 1)
			}
			c.Close()
			for range x.restarts {
				f.stopAll()
				startFor(time.Minute, restored...)
			}
			good.said = &journal{}
			if err := startFor(20*time.Second, good)[0]; err == nil || !strings.Contains(good.said.String(), "different histories") {
				t.Fatalf("%+v: the good copy starts with %v, and says %s", x, err, good.said)
			}
			f.stopAll()
			if _, err := good.foundAnew(); err != nil {
				t.Fatal(err)
			}
			startFor(time.Minute, good)
			wantValues(t, f.readAll("orders", 0, 1), numbers(0, 1))
		})
	}
}

func TestRestored_AReplicaThatWasReplacedMeanwhileIsKept(t *testing.T) {
	for down, kept := range map[int]int{1: 0, 3: 1} {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, 5006, 4, "broker.replace.after.ms", "10000")
			f.doors = true
			f.startAll()
			defer f.stopAll()
			c, good := f.client(), f.boxes[0]
			defer c.Close()
			f.createOn(c, "orders", 1, "2", 1, 2, 3)
			f.produce(c, "orders", 0, 0, 10)
			for _, b := range f.boxes[:down] {
				b.powerCut(1)
			}
			startFor(time.Minute, f.boxes[1:down]...)
			<-time.After(time.Minute)
			for range 2 {
				f.startAll()
				said := good.check("directories").Reason
				if strays := good.files("", "-stray"); len(strays) != kept || (said != "") != (kept > 0) {
					t.Errorf("%d were down: kept %q, and health says %q", down, strays, said)
				}
				good.powerCut(2)
			}
		})
	}
}
