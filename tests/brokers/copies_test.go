package brokers_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/protocol/kafka"
)

// copyTo returns a broker of cluster f on `host`, whose disk is a snapshot of b's disk.
func (b *box) copyTo(f *flock, host string) *box {
	c := &box{f: f, id: b.id, host: host, ground: f.world.Host(host, 7000+uint64(b.id))}
	c.restore(b.copyDisk())
	return c
}

// startFor starts brokers concurrently, and cancels the starts after `limit`.
func startFor(limit time.Duration, boxes ...*box) []error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	errs := make([]error, len(boxes))
	var group sync.WaitGroup
	for i, b := range boxes {
		group.Go(func() { errs[i] = b.start(ctx) })
	}
	group.Wait()
	return errs
}

// startWithOrders starts three brokers with ten records in "orders".
func startWithOrders(t *testing.T, seed uint64) *flock {
	f := newFlock(t, seed, 3)
	f.startAll()
	f.write("orders", 0, 10)
	return f
}

// write produces the records from `from` up to `to`, creating the topic if `from` is 0. It then waits for the
// voters to learn of the last change.
func (f *flock) write(topic string, from, to int) {
	f.t.Helper()
	c := f.client()
	defer c.Close()
	if from == 0 {
		f.createTopic(c, topic, 1, 3)
	}
	f.produce(c, topic, 0, from, to)
	<-time.After(time.Second)
}

func (f *flock) wantUndisturbed() {
	f.t.Helper()
	for _, b := range f.boxes {
		if err := b.node.Err(); err != nil {
			f.t.Fatalf("broker %d has ended: %v", b.id, err)
		}
	}
}

// followers returns the brokers that do not lead the metadata quorum.
func (f *flock) followers() (list []*box) {
	c := f.client()
	defer c.Close()
	q := kmsg.NewDescribeQuorumRequest()
	first := make([]kmsg.DescribeQuorumRequestTopicPartition, 1)
	q.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: kafka.MetadataTopic, Partitions: first}}
	got, err := q.RequestWith(context.Background(), c)
	if err != nil {
		f.t.Fatal(err)
	}
	for _, b := range f.boxes {
		if int32(b.id) != got.Topics[0].Partitions[0].LeaderID {
			list = append(list, b)
		}
	}
	if len(list) != 2 {
		f.t.Fatalf("%d followers", len(list))
	}
	return list
}

// Disk snapshots of all brokers are started next to the running cluster, with their own bootstrap list or with
// none, and must refuse to start. The originals' addresses are only in metadata log entries after the metadata
// snapshot.
func TestCopies_ADrillBesideTheClusterDoesNotStart(t *testing.T) {
	for _, alone := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			f := startWithOrders(t, 3100)
			defer f.stopAll()
			drill := &flock{t: t, world: f.world, secret: f.secret}
			defer drill.stopAll()
			for _, b := range f.boxes {
				drill.boxes = append(drill.boxes, b.copyTo(drill, fmt.Sprint("drill", b.id)))
				drill.boxes[b.id-1].alone = alone
			}
			for i, err := range startFor(20*time.Second, drill.boxes...) {
				if !errors.As(err, new(*lifecycle.TwinError)) {
					t.Errorf("copy of broker %d, without bootstrap %t: %v", i+1, alone, err)
				}
			}
			f.write("orders", 10, 20)
			f.wantUndisturbed()
		})
	}
}

// An up-to-date copy of a broker's disk cannot reach the running original, so only the controller can detect the
// duplicate and refuse it.
func TestCopies_DoNotDisplaceABrokerThatIsHeard(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3110)
		defer f.stopAll()
		b := f.followers()[0]
		clone := b.copyTo(f, "elsewhere")
		f.world.Network.Partition([]string{clone.host}, []string{b.host}, true)
		if err := startFor(time.Minute, clone)[0]; !errors.Is(err, kafka.ErrDuplicateBrokerRegistration) {
			t.Errorf("the copy: %v", errors.Join(err, clone.stop()))
		}
		f.wantUndisturbed()
		was := b.node.Identity().DirectoryID
		b.kill(1)
		f.startAll()
		if b.node.Identity().DirectoryID != was {
			t.Error("the original has taken itself for the copy")
		}
	})
}

func TestCopies_AStaleOneUsesUpNoStartOfTheOriginal(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3120)
		defer f.stopAll()
		b := f.followers()[0]
		was, stale := b.node.Identity().DirectoryID, b.copyTo(f, "elsewhere")
		stale.alone = true
		f.write("orders", 10, 20)
		if err := b.stop(); err != nil {
			t.Fatal(err)
		}
		if err := startFor(time.Minute, stale)[0]; !errors.Is(err, quorum.ErrOlderCopy) {
			t.Errorf("the copy: %v", errors.Join(err, stale.stop()))
		}
		f.startAll()
		if b.node.Identity().DirectoryID != was {
			t.Error("the original has taken itself for the copy")
		}
	})
}

// Copies of two voters have run in place of the originals. The originals return, and must refuse to start without
// taking new identities, because the third broker alone is no majority.
func TestCopies_TwoOlderDirectoriesKeepTheirIdentities(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3130)
		defer f.stopAll()
		two := f.followers()
		var copies []*box
		for _, b := range two {
			b.kill(1)
			copies = append(copies, b.copyTo(f, fmt.Sprint("copy", b.id)))
			if err := startFor(time.Minute, copies[len(copies)-1])[0]; err != nil {
				t.Fatal(err)
			}
			b.said = &journal{}
		}
		for _, c := range copies {
			c.kill(2)
		}
		for i, err := range startFor(20*time.Second, two...) {
			if said := two[i].said.String(); !errors.Is(err, quorum.ErrOlderCopy) || strings.Contains(said, "gets an identity of its own") {
				t.Errorf("broker %d: %v\n%s", two[i].id, err, said)
			}
		}
	})
}

// A broker restarts on the same machine before the controller has fenced its previous process. The restart must not
// wait for the old session to expire.
func TestCopies_ARestartInPlaceWaitsForNoSession(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 3140, 3, "broker.session.timeout.ms", "60000")
		f.startAll()
		defer f.stopAll()
		f.write("orders", 0, 10)
		b := f.followers()[0]
		f.world.Network.PowerOff(b.host)
		b.powerCut(1)
		f.world.Network.PowerOn(b.host)
		if err := startFor(time.Second, b)[0]; err != nil {
			t.Error(err)
		}
	})
}

// A broker's disk moves to a new machine, and the death of the old machine cannot be proved. The broker must be
// admitted when its old session expires.
func TestCopies_AMoveFromASilentMachineWaitsForOneSession(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const session = 10 * time.Second
		f := newFlock(t, 3150, 3, "broker.session.timeout.ms", fmt.Sprint(session.Milliseconds()))
		f.startAll()
		defer f.stopAll()
		f.write("orders", 0, 10)
		b := f.followers()[0]
		was, began := b.node.Identity().DirectoryID, time.Now()
		f.world.Network.PowerOff(b.host)
		b.powerCut(1)
		b.move("elsewhere")
		if err := startFor(2*session, b)[0]; err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took < session-time.Second || b.node.Identity().DirectoryID != was {
			t.Errorf("in after %v, as directory %s; it was %s", took, b.node.Identity().DirectoryID, was)
		}
		f.write("orders", 10, 20)
	})
}
