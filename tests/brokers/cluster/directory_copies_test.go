package cluster_test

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
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/logtest"
)

// copyTo returns a broker of cluster f on `host`, whose disk is a snapshot of b's disk.
func copyTo(b *brokertest.Broker, f *brokertest.Cluster, host string) *brokertest.Broker {
	c := &brokertest.Broker{Cluster: f, ID: b.ID, Host: host, Env: f.World.Host(host, 7000+uint64(b.ID))}
	c.RestoreDisk(b.CopyDisk())
	return c
}

// startFor starts brokers concurrently, and cancels the starts after `limit`.
func startFor(limit time.Duration, boxes ...*brokertest.Broker) []error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	errs := make([]error, len(boxes))
	var group sync.WaitGroup
	for i, b := range boxes {
		group.Go(func() { errs[i] = b.Start(ctx) })
	}
	group.Wait()
	return errs
}

// startWithOrders starts three brokers with ten records in "orders".
func startWithOrders(t *testing.T, seed uint64) *brokertest.Cluster {
	f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: seed})
	write(f, "orders", 0, 10)
	return f
}

// write produces the records from `from` up to `to`, creating the topic if `from` is 0. It then waits for the
// voters to learn of the last change.
func write(f *brokertest.Cluster, topic string, from, to int) {
	f.T.Helper()
	c := f.Client()
	defer c.Close()
	if from == 0 {
		f.CreateTopic(c, topic, 1, 3)
	}
	f.Produce(c, topic, 0, from, to)
	<-time.After(time.Second)
}

func wantUndisturbed(f *brokertest.Cluster) {
	f.T.Helper()
	for _, b := range f.Brokers {
		if err := b.Node.Err(); err != nil {
			f.T.Fatalf("broker %d has ended: %v", b.ID, err)
		}
	}
}

// followers returns the brokers that do not lead the metadata quorum.
func followers(f *brokertest.Cluster) (list []*brokertest.Broker) {
	c := f.Client()
	defer c.Close()
	q := kmsg.NewDescribeQuorumRequest()
	first := make([]kmsg.DescribeQuorumRequestTopicPartition, 1)
	q.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: kafka.MetadataTopic, Partitions: first}}
	got, err := q.RequestWith(context.Background(), c)
	if err != nil {
		f.T.Fatal(err)
	}
	for _, b := range f.Brokers {
		if int32(b.ID) != got.Topics[0].Partitions[0].LeaderID {
			list = append(list, b)
		}
	}
	if len(list) != 2 {
		f.T.Fatalf("%d followers", len(list))
	}
	return list
}

// Disk snapshots of all brokers are started next to the running cluster, with their own bootstrap list or with
// none, and must refuse to start. The originals' addresses are only in metadata log entries after the metadata
// snapshot.
func TestCopies_ADrillBesideTheClusterDoesNotStart(t *testing.T) {
	for _, alone := range []bool{false, true} {
		brokertest.Bubble(t, func(t *testing.T) {
			f := startWithOrders(t, 3100)
			defer f.StopAll()
			drill := &brokertest.Cluster{T: t, World: f.World, Secret: f.Secret}
			defer drill.StopAll()
			for _, b := range f.Brokers {
				drill.Brokers = append(drill.Brokers, copyTo(b, drill, fmt.Sprint("drill", b.ID)))
				drill.Brokers[b.ID-1].Alone = alone
			}
			for i, err := range startFor(20*time.Second, drill.Brokers...) {
				if !errors.As(err, new(*lifecycle.TwinError)) {
					t.Errorf("copy of broker %d, without bootstrap %t: %v", i+1, alone, err)
				}
			}
			write(f, "orders", 10, 20)
			wantUndisturbed(f)
		})
	}
}

// An up-to-date copy of a broker's disk cannot reach the running original, so only the controller can detect the
// duplicate and refuse it.
func TestCopies_DoNotDisplaceABrokerThatIsHeard(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3110)
		defer f.StopAll()
		b := followers(f)[0]
		clone := copyTo(b, f, "elsewhere")
		f.World.Network.Partition([]string{clone.Host}, []string{b.Host}, true)
		if err := startFor(time.Minute, clone)[0]; !errors.Is(err, kafka.ErrDuplicateBrokerRegistration) {
			t.Errorf("the copy: %v", errors.Join(err, clone.Stop()))
		}
		wantUndisturbed(f)
		was := b.Node.Identity().DirectoryID
		b.Kill(1)
		f.StartAll()
		if b.Node.Identity().DirectoryID != was {
			t.Error("the original has taken itself for the copy")
		}
	})
}

func TestCopies_AStaleOneUsesUpNoStartOfTheOriginal(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3120)
		defer f.StopAll()
		b := followers(f)[0]
		was, stale := b.Node.Identity().DirectoryID, copyTo(b, f, "elsewhere")
		stale.Alone = true
		write(f, "orders", 10, 20)
		if err := b.Stop(); err != nil {
			t.Fatal(err)
		}
		if err := startFor(time.Minute, stale)[0]; !errors.Is(err, quorum.ErrOlderCopy) {
			t.Errorf("the copy: %v", errors.Join(err, stale.Stop()))
		}
		f.StartAll()
		if b.Node.Identity().DirectoryID != was {
			t.Error("the original has taken itself for the copy")
		}
	})
}

// Copies of two voters have run in place of the originals. The originals return, and must refuse to start without
// taking new identities, because the third broker alone is no majority.
func TestCopies_TwoOlderDirectoriesKeepTheirIdentities(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := startWithOrders(t, 3130)
		defer f.StopAll()
		two := followers(f)
		var copies []*brokertest.Broker
		for _, b := range two {
			b.Kill(1)
			copies = append(copies, copyTo(b, f, fmt.Sprint("copy", b.ID)))
			if err := startFor(time.Minute, copies[len(copies)-1])[0]; err != nil {
				t.Fatal(err)
			}
			b.Log = &logtest.Buffer{}
		}
		for _, c := range copies {
			c.Kill(2)
		}
		for i, err := range startFor(20*time.Second, two...) {
			if said := two[i].Log.String(); !errors.Is(err, quorum.ErrOlderCopy) || strings.Contains(said, "gets an identity of its own") {
				t.Errorf("broker %d: %v\n%s", two[i].ID, err, said)
			}
		}
	})
}

// A broker restarts on the same machine before the controller has fenced its previous process. The restart must not
// wait for the old session to expire.
func TestCopies_ARestartInPlaceWaitsForNoSession(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 3140, Settings: []string{"broker.session.timeout.ms", "60000"}})
		write(f, "orders", 0, 10)
		b := followers(f)[0]
		f.World.Network.PowerOff(b.Host)
		b.PowerCut(1)
		f.World.Network.PowerOn(b.Host)
		if err := startFor(time.Second, b)[0]; err != nil {
			t.Error(err)
		}
	})
}

// A broker's disk moves to a new machine, and the death of the old machine cannot be proved. The broker must be
// admitted when its old session expires.
func TestCopies_AMoveFromASilentMachineWaitsForOneSession(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		const session = 10 * time.Second
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 3150, Settings: []string{"broker.session.timeout.ms",
			fmt.Sprint(session.Milliseconds())}})
		write(f, "orders", 0, 10)
		b := followers(f)[0]
		was, began := b.Node.Identity().DirectoryID, time.Now()
		f.World.Network.PowerOff(b.Host)
		b.PowerCut(1)
		b.MoveTo("elsewhere")
		if err := startFor(2*session, b)[0]; err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took < session-time.Second || b.Node.Identity().DirectoryID != was {
			t.Errorf("in after %v, as directory %s; it was %s", took, b.Node.Identity().DirectoryID, was)
		}
		write(f, "orders", 10, 20)
	})
}
