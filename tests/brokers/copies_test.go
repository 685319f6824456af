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

// copyTo is a machine of that flock with a snapshot of this one's disk.
func (b *box) copyTo(f *flock, host string) *box {
	c := &box{f: f, id: b.id, host: host, ground: f.world.Host(host, 7000+uint64(b.id))}
	c.restore(b.copyDisk())
	return c
}

// startFor starts brokers side by side, and gives up after a while.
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

// written is three brokers with ten records in "orders".
func written(t *testing.T, seed uint64) *flock {
	f := newFlock(t, seed, 3)
	f.startAll()
	f.write("orders", 0, 10)
	return f
}

// write makes the topic with its first record, and leaves time for the voters to hear of the last.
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

// followers are the brokers that do not lead the metadata quorum.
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

// Snapshots of all brokers are started with a bootstrap list of their own, or with none. The addresses of the originals are
// only in entries behind their snapshots of the metadata.
func TestCopies_ADrillBesideTheClusterDoesNotStart(t *testing.T) {
	for _, alone := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			f := written(t, 3100)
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

// The copy is fresh, and cannot reach its original: only the controller can tell.
func TestCopies_DoNotDisplaceABrokerThatIsHeard(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := written(t, 3110)
		defer f.stopAll()
		b := f.followers()[0]
		twin := b.copyTo(f, "elsewhere")
		f.world.Network.Partition([]string{twin.host}, []string{b.host}, true)
		if err := startFor(time.Minute, twin)[0]; !errors.Is(err, kafka.ErrDuplicateBrokerRegistration) {
			t.Errorf("the copy: %v", errors.Join(err, twin.stop()))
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
		f := written(t, 3120)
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

// Copies of two voters have run in their places. The originals come back, and the third broker is no majority without them.
func TestCopies_TwoOlderDirectoriesKeepTheirIdentities(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := written(t, 3130)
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

// The controller has not noticed that the machine was off, so the old incarnation is not fenced.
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

// Nobody can prove that the old machine is dead: the broker gets in when its session is over.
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
