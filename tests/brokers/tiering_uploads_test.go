package brokers_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/ops/trouble"
	"holdfast/internal/platform/vfs"
	"holdfast/internal/storage/objects"
)

// remount restarts a broker with another file system in place of the store.
func (v archiveRig) remount(b *box, store vfs.FS) {
	v.must(b.stop())
	v.mounts = store
	v.startAll()
	v.mounts = v.store
}

func TestReadBack_NeedsASecondMember(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startArchiveRig(t, 2)
		v.createOn(v.admin, "orders", 1, "1", 1)
		v.name(v.admin, "1")
		v.awaitVoting(v.admin, 1)
		v.verifiedPoint()

		// Broker 1 is the controller, and leads the only topic. Broker 2 sees a copy of the store from now on.
		stale := vfs.NewMem(56)
		for _, name := range v.stored("") {
			content, err := vfs.ReadFile(v.store, name, 1<<20)
			v.must(err)
			v.must(stale.MkdirAll(name[:strings.LastIndex(name, "/")]))
			v.must(vfs.WriteFile(stale, name, content))
		}
		v.remount(v.boxes[1], stale)
		v.produce(v.admin, "orders", 0, 0, 3)
		point := v.point().Point
		wantUnread := func(text string) {
			<-time.After(time.Minute)
			s := v.state()
			if s.Reading.Verified == point || s.Watch.ReadError == nil || !strings.Contains(s.Watch.ReadError.Text, text) {
				t.Fatalf("point %s should wait with %q: %s is verified, and the error is %v", point, text, s.Reading.Verified,
					s.Watch.ReadError)
			}
		}
		wantUnread("stale mount")
		v.awaitTrouble(objects.NoStore, trouble.Warning)
		v.must(v.boxes[1].stop())
		wantUnread("none is running")
		v.startAll()
		v.eventually("the point is verified", func() bool { return v.reading().Verified == point })
	})
}

func TestTiering_RecordsBecomeEvictableAfterAnotherBrokerHasReadThem(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startTieredRig(t, 2, config.ArchiveSettleKey, "120000")
		v.createOn(v.admin, "orders", 1, "1", 1, 2)
		readBy := func(broker int) int64 {
			all := v.state().Brokers
			return all[slices.IndexFunc(all, func(b archivecall.BrokerStatus) bool { return int(b.Broker) == broker })].ReadBytes
		}
		const each = 5 * 100 << 10
		v.produceNoise("orders", 5)
		v.verifiedPoint() // This reading is too early to count, and may be the uploader's.
		v.setTopic("orders", config.RemoteStorageKey, "true")
		v.awaitTiered("orders")
		v.move(kadm.NewClient(v.admin), "orders", 2)
		v.eventually("broker 2 leads", func() bool { return v.leader(v.admin, "orders", 0) == v.boxes[1] })
		v.produceNoise("orders", 10)
		first, second := readBy(1), readBy(2)

		v.point()
		<-time.After(110 * time.Second)
		if tier := v.tier("orders", 0); tier.Evictable != 0 {
			t.Fatalf("before the point has settled: %+v", tier)
		}
		<-time.After(20 * time.Second)
		if tier := v.tier("orders", 0); tier.Start != 0 || tier.Evictable != 15 || tier.Unread {
			t.Fatalf("after the point has settled: %+v", tier)
		}
		if first, second = (readBy(1)-first)/each, (readBy(2)-second)/each; first != 2 || second != 1 {
			t.Errorf("broker 1 has read %d records, and broker 2 has read %d; each should read the other's", 5*first, 5*second)
		}
	})
}

func TestTiering_ADedicatedControllerReadsForTheOnlyBroker(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := newArchiveRig(t, 2, config.ArchiveSettleKey, "1000")
		v.boxes[0].role, v.boxes[1].role = "broker", "controller"
		v.begin()
		v.call(archivecall.Call{Kind: archivecall.Init})
		v.tieredTopic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 10)
		v.makeEvictable("orders", 0, 10)
	})
}

func TestTiering_EndsWhenNothingIsLeftInTheStoreAlone(t *testing.T) {
	bubble(t, func(t *testing.T) {
		v := startTieredRig(t, 3)
		v.tieredTopic("orders", 1)
		v.produce(v.admin, "orders", 0, 0, 10)
		v.makeEvictable("orders", 0, 10)
		v.setTopic("orders", config.RemoteStorageKey, "false")
		v.produce(v.admin, "orders", 0, 10, 20)
		v.verifiedPoint()
		if tier := v.tier("orders", 0); tier == nil || tier.Evictable != 10 {
			t.Fatalf("after switching off: %+v", tier)
		}
		v.mustTrim("orders", 12)
		v.eventually("the record ends", func() bool { return v.tier("orders", 0) == nil })
		if got := v.records("orders"); len(got) != 8 {
			t.Errorf("the topic has %q", got)
		}
		v.wantRestored("orders", v.point().Point, v.records("orders"))
	})
}
