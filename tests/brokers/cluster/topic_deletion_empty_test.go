package cluster_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
)

// wantEmpty gives the controller time to mark deleted topics, and checks that every running broker knows exactly these as empty.
func wantEmpty(f *brokertest.Cluster, when string, want ...string) {
	f.T.Helper()
	<-time.After(30 * time.Second)
	for _, b := range f.Brokers {
		if b.Node == nil {
			continue
		}
		var got []string
		for _, t := range b.Node.PeekMetadata().DeletedTopics() {
			if t.Deleted.Empty {
				got = append(got, t.PlainName())
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			f.T.Errorf("%s, the empty topics of broker %d = %v, want %v", when, b.ID, got, want)
		}
	}
}

// A topic is empty only once every replica that was ever in sync has said so. That survives the loss of the controller,
// which is also a replica.
func TestEmptyTopics_OnlyWithTheWordOfEveryReplica(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 3611})
		f.AdminListeners = true
		f.StartAll()
		c := f.Client()
		for _, name := range []string{"early", "late", "written", "trimmed"} {
			f.CreateTopic(c, name, 2, 3)
		}
		f.Produce(c, "written", 1, 0, 1)
		f.Produce(c, "trimmed", 0, 0, 5)
		var trim kadm.Offsets
		trim.AddOffset("trimmed", 0, 5, -1)
		trimmed, err := kadm.NewClient(c).DeleteRecords(t.Context(), trim)
		f.Must(err)
		f.Must(trimmed.Error())
		for _, name := range []string{"early", "written", "trimmed"} {
			brokertest.SoftDelete(t, c, name)
		}
		wantEmpty(f, "with all brokers", "early")

		f.Brokers[brokertest.ActiveOfThreeVoters(t, f)-1].Kill(1)
		<-time.After(30 * time.Second)
		brokertest.SoftDelete(t, c, "late")
		for _, name := range []string{"new", "new-written"} {
			f.CreateTopic(c, name, 2, 3)
		}
		f.Produce(c, "new-written", 1, 0, 1)
		for _, name := range []string{"new", "new-written"} {
			brokertest.SoftDelete(t, c, name)
		}
		wantEmpty(f, "without the old controller", "early", "new")
		f.StartAll()
		wantEmpty(f, "after its return", "early", "late", "new")
	})
}

// The only replica of a deleted topic returns with a new disk. Its records may still be on the old one.
func TestEmptyTopics_NotOnTheWordOfANewDisk(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.Start(t, brokertest.Options{Brokers: 3, Seed: 3612})
		c, b := f.Client(), f.Brokers[2]
		f.CreateOn(c, "orders", 1, "1", 3)
		f.Produce(c, "orders", 0, 0, 5)
		brokertest.SoftDelete(t, c, "orders")
		b.Kill(1)
		b.Env = f.World.Host(b.Host, 50)
		f.StartAll()
		wantEmpty(f, "with a new disk")
	})
}

// A client reaches the limit on open files with empty topics, in less time than lies between two regular passes of the controller.
func TestEmptyTopics_AFastLoopPurgesNoRecords(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 3614)
		r.Env.Env.FS = vfs.FewFiles{FS: r.Env.Disk, Most: 1024}
		r.MustStart()
		c := r.Client()
		r.CreateTopic(c, "ledger", 1)
		if err := brokertest.ProduceOne(c, "ledger", "kept"); err != nil {
			t.Fatal(err)
		}
		id := brokertest.SoftDelete(t, c, "ledger")
		const rounds = 80
		for n := range rounds {
			name := fmt.Sprint("reply-", n)
			r.CreateTopic(c, name, 40)
			brokertest.SoftDelete(t, c, name)
			<-time.After(10 * time.Millisecond)
		}
		if kept := r.Node.PeekMetadata().DeletedTotals().Topics; kept > rounds/2 {
			t.Fatalf("%d deleted topics are kept, want most of %d purged", kept, rounds)
		}
		brokertest.UndeleteAs(t, c, id, "ledger")
	})
}
