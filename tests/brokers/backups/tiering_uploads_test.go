package backups_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// remount restarts a broker with another file system in place of the store.
func remount(v fixture.ArchiveCluster, b *brokertest.Broker, store vfs.FS) {
	v.Must(b.Stop())
	v.Mounts = store
	v.StartAll()
	v.Mounts = v.Store
}

func TestReadBack_NeedsASecondMember(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.StartArchiveCluster(t, 2)
		v.CreateOn(v.Admin, "orders", 1, "1", 1)
		v.SetVoters(v.Admin, "1")
		v.AwaitVoterIDs(v.Admin, 1)
		v.VerifiedPoint()

		// Broker 1 is the controller, and leads the only topic. Broker 2 sees a copy of the store from now on.
		stale := vfs.NewMem(56)
		for _, name := range v.Stored("") {
			content, err := vfs.ReadFile(v.Store, name, 1<<20)
			v.Must(err)
			v.Must(stale.MkdirAll(name[:strings.LastIndex(name, "/")]))
			v.Must(vfs.WriteFile(stale, name, content))
		}
		remount(v, v.Brokers[1], stale)
		v.Produce(v.Admin, "orders", 0, 0, 3)
		point := v.Point().Point
		wantUnread := func(text string) {
			<-time.After(time.Minute)
			s := v.State()
			if s.Reading.Verified == point || s.Watch.ReadError == nil || !strings.Contains(s.Watch.ReadError.Text, text) {
				t.Fatalf("point %s should wait with %q: %s is verified, and the error is %v", point, text, s.Reading.Verified,
					s.Watch.ReadError)
			}
		}
		wantUnread("stale mount")
		awaitTrouble(v, objects.NoStore, finding.Warning)
		v.Must(v.Brokers[1].Stop())
		wantUnread("none is running")
		v.StartAll()
		v.Await("the point is verified", func() bool { return v.ReadBack().Verified == point })
	})
}

func TestTiering_RecordsBecomeEvictableAfterAnotherBrokerHasReadThem(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startTieredRig(t, 2, config.ArchiveSettleKey, "120000")
		v.CreateOn(v.Admin, "orders", 1, "1", 1, 2)
		readBy := func(broker int) int64 {
			all := v.State().Brokers
			return all[slices.IndexFunc(all, func(b archivecall.BrokerStatus) bool { return int(b.Broker) == broker })].ReadBytes
		}
		const each = 5 * 100 << 10
		produceNoise(v, "orders", 5)
		v.VerifiedPoint() // This reading is too early to count, and may be the uploader's.
		v.SetTopic("orders", config.RemoteStorageKey, "true")
		awaitTiered(v, "orders")
		v.Reassign(kadm.NewClient(v.Admin), "orders", 2)
		v.Await("broker 2 leads", func() bool { return v.Leader(v.Admin, "orders", 0) == v.Brokers[1] })
		produceNoise(v, "orders", 10)
		first, second := readBy(1), readBy(2)

		v.Point()
		<-time.After(110 * time.Second)
		if tier := v.Tier("orders", 0); tier.Evictable != 0 {
			t.Fatalf("before the point has settled: %+v", tier)
		}
		<-time.After(20 * time.Second)
		if tier := v.Tier("orders", 0); tier.Start != 0 || tier.Evictable != 15 || tier.Unread {
			t.Fatalf("after the point has settled: %+v", tier)
		}
		if first, second = (readBy(1)-first)/each, (readBy(2)-second)/each; first != 2 || second != 1 {
			t.Errorf("broker 1 has read %d records, and broker 2 has read %d; each should read the other's", 5*first, 5*second)
		}
	})
}

func TestTiering_ADedicatedControllerReadsForTheOnlyBroker(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := fixture.NewArchiveCluster(t, 2, config.ArchiveSettleKey, "1000")
		v.Brokers[0].Roles, v.Brokers[1].Roles = "broker", "controller"
		v.Start()
		v.Call(archivecall.Call{Kind: archivecall.Init})
		tieredTopic(v, "orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 10)
		v.MakeEvictable("orders", 0, 10)
	})
}

func TestTiering_EndsWhenNothingIsLeftInTheStoreAlone(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startTieredRig(t, 3)
		tieredTopic(v, "orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 10)
		v.MakeEvictable("orders", 0, 10)
		v.SetTopic("orders", config.RemoteStorageKey, "false")
		v.Produce(v.Admin, "orders", 0, 10, 20)
		v.VerifiedPoint()
		if tier := v.Tier("orders", 0); tier == nil || tier.Evictable != 10 {
			t.Fatalf("after switching off: %+v", tier)
		}
		v.MustTrim("orders", 12)
		v.Await("the record ends", func() bool { return v.Tier("orders", 0) == nil })
		if got := v.Records("orders"); len(got) != 8 {
			t.Errorf("the topic has %q", got)
		}
		v.WantRestored("orders", v.Point().Point, v.Records("orders"))
	})
}
