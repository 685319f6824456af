package backups_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

var restoreEverything = archivecall.Call{Restore: archivecall.RestoreOptions{All: true}}

// quickEviction has the settings with which a broker evicts within seconds.
var quickEviction = []string{config.ArchiveSettleKey, "1000", "log.retention.check.interval.ms", "1000"}

// produceAndEvict writes the offsets [from, to) to the tiered topic orders, and waits until no broker has them.
func produceAndEvict(v fixture.ArchiveCluster, from, to int) {
	v.T.Helper()
	v.Produce(v.Admin, "orders", 0, from, to)
	v.MakeEvictable("orders", 0, kafka.Offset(to))
	awaitLocalStart(v, "orders", kafka.Offset(to))
}

// awaitLocalStart waits until no running broker has records of the topic's first partition below `start`.
func awaitLocalStart(v fixture.ArchiveCluster, topic string, start kafka.Offset) {
	v.T.Helper()
	v.Await(fmt.Sprintf("the logs of %s start at %d", topic, start), func() bool {
		return !slices.ContainsFunc(v.Brokers, func(b *brokertest.Broker) bool {
			if b.Node == nil {
				return false
			}
			p, has := b.Node.Peek(topic)
			return has && p.Replica.LocalStart < start
		})
	})
}

// startWithHistory starts a cluster whose topic orders has the offsets 0 to 5 only in the store, in two chunks.
func startWithHistory(t *testing.T, brokers int) fixture.ArchiveCluster {
	v := fixture.StartArchiveCluster(t, brokers, quickEviction...)
	tieredTopic(v, "orders", 2)
	produceAndEvict(v, 0, 3)
	produceAndEvict(v, 3, 6)
	return v
}

func wantHistory(v fixture.ArchiveCluster, count int) {
	v.T.Helper()
	brokertest.WantValues(v.T, v.ReadAll("orders", 0, count), brokertest.Numbers(0, count))
}

// expireEarlierOwners waits until the points of all earlier owners have expired, and the sweep has run.
func expireEarlierOwners(v fixture.ArchiveCluster) {
	v.T.Helper()
	generation := fmt.Sprint(v.Metadata().Archive().Generation, "-")
	<-time.After(10 * time.Minute) // Until then, a former owner may answer the claim.
	setForAll(v, config.ArchiveIntervalKey, "5000")
	setForAll(v, config.ArchiveHistoryKey, "0")
	v.Await("the adopted points go", func() bool { return strings.HasPrefix(v.Points()[0].Point, generation) })
	<-time.After(time.Minute)
}

func TestTiering_ANewClusterAttachesClaimsAndEvictsAgain(t *testing.T) {
	brokertest.BusyBubble(t, func(t *testing.T) {
		v := startWithHistory(t, 3)
		v.Topic("plain", 1)
		v.Produce(v.Admin, "plain", 0, 0, 2)
		v.SeekGroup("billing", "orders", 4)
		v.Point()
		v.StopAll()

		w := v.Another(3, quickEviction...)
		began := time.Now()
		if r := w.AwaitRestore(w.BeginRestore(restoreEverything)); r.Phase != "restored" || r.Topics != 2 {
			t.Fatalf("%+v", r)
		}
		if wantHistory(w, 6); time.Since(began) > 10*time.Second || w.Position("billing", "orders") != 4 {
			t.Errorf("the history is served after %s, and the group is at %d", time.Since(began), w.Position("billing", "orders"))
		}
		awaitLocalStart(w, "orders", 6)
		w.Produce(w.Admin, "orders", 0, 6, 8)
		awaitTrouble(w, finding.TierAttached.Cause, finding.Warning)
		wantFailure(w, archivecall.Call{Kind: archivecall.Init, Beside: true}, archivecall.Refused, "another archive would lack them")

		if carried := w.Call(claimCall).Carried; carried != 1 {
			t.Errorf("the claim carries %d partitions", carried)
		}
		produceAndEvict(w, 8, 9)
		wantFailure(w, archivecall.Call{Kind: archivecall.Claim}, archivecall.Refused, "already")
		expireEarlierOwners(w)
		if damage := damageOf(w, w.VerifiedPoint()); len(damage) > 0 {
			t.Errorf("after the sweep: %+v", damage)
		}
		w.StopAll() // A restart empties the caches of blocks.
		w.StartAll()
		wantHistory(w, 9)
		awaitNoTrouble(w)
	})
}

func TestTiering_AnEmptiedStoreGetsNoAdviceThatWouldBeRefused(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startWithHistory(t, 1)
		for _, kind := range []string{".claim", ".point", objects.Marker} {
			removeAll(v, kind)
		}
		wantFailure(v, initCall, objects.NoStore, "a new archive cannot begin yet, because only archive")
	})
}

func TestTiering_ARestoreOnAnOwnerEvictsWhileItCopies(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startWithHistory(t, 1)
		from := archivecall.Choice{Archive: v.State().Archive}
		v.StopAll()
		putBack := takeAway(v, v.Stored(".chunk")[1])
		w := v.Another(1, append([]string{config.ArchiveIntervalKey, "5000"}, quickEviction...)...)
		w.Call(archivecall.Call{Kind: archivecall.Init, Beside: true})
		number := w.BeginRestore(archivecall.Call{Topics: []string{"orders"}, Choice: from})
		awaitTiered(w, "orders")
		awaitLocalStart(w, "orders", 3)
		putBack()
		w.AwaitRestore(number)
		awaitLocalStart(w, "orders", 6)
		wantHistory(w, 6)
	})
}

func TestTiering_AClaimOfAnOlderAttachmentNeedsForce(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startWithHistory(t, 1)
		w := v.Another(1, quickEviction...)
		w.AwaitRestore(w.BeginRestore(restoreEverything))
		produceAndEvict(v, 6, 7)
		v.StopAll()
		w.Produce(w.Admin, "orders", 0, 6, 9) // The log reaches the end of the newest point.
		wantLacking(w, "another manifest")
		wantHistory(w, 9)
	})
}

func TestTiering_ALivingOwnerAnswersEveryClaim(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startWithHistory(t, 1)
		staging := v.Another(1, quickEviction...)
		setForAll(staging, config.ArchiveIntervalKey, "5000")
		setForAll(staging, config.ArchiveHistoryKey, "0")
		for range 2 {
			staging.Call(forcedClaim)
			staging.Await("the claim is answered", func() bool { return staging.State().Ownership == "conflict" })
		}
		staging.StopAll()
		wantHistory(v, 6)
		v.Call(forcedClaim)
		produceAndEvict(v, 6, 7)
		expireEarlierOwners(v)
		v.StopAll()
		v.StartAll()
		if wantHistory(v, 7); v.State().Ownership != "owner" {
			t.Errorf("the cluster has answered its own claim: %s", v.State().Ownership)
		}
	})
}

func TestTiering_AnExpiredAttachmentFailsItsReaders(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startWithHistory(t, 1)
		drill := v.Another(1)
		drill.AwaitRestore(drill.BeginRestore(restoreEverything))
		drill.Produce(drill.Admin, "orders", 0, 6, 7)
		expireOrders(v)
		awaitTrouble(drill, archivecall.Expired, finding.Problem)
		c := drill.Client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().AtStart()}}))
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for ctx.Err() == nil {
			if got := c.PollFetches(ctx).Records(); len(got) > 0 {
				t.Fatalf("a reader has skipped to offset %d", got[0].Offset)
			}
		}
	})
}

func TestTiering_AClusterOnAnEmptyStoreBeginsNoOtherArchive(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startWithHistory(t, 1)
		v.Must(v.Store.Rename(fixture.StoreDir, "/elsewhere"))
		v.Must(v.Store.MkdirAll(fixture.StoreDir))
		beside := archivecall.Call{Kind: archivecall.Init, Beside: true}
		wantFailure(v, beside, archivecall.Refused, "copy the archive's objects")
		if left := v.Stored(""); len(left) > 0 {
			t.Errorf("the refused command has stored %q", left)
		}
		v.MustTrim("orders", 6)
		v.Call(beside)
	})
}

func TestTiering_ARecoveredClusterWaitsForTheNewestPoint(t *testing.T) {
	for name, givesUp := range map[string]bool{"the store returns": false, "the operator gives up": true} {
		t.Run(name, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := startWithHistory(t, 1)
				older := v.Brokers[0].CopyDisk()
				produceAndEvict(v, 6, 9)
				newest := v.Points()[len(v.Points())-1].Point
				v.Brokers[0].Kill(1)
				v.Brokers[0].RestoreDisk(older)
				_, err := v.Brokers[0].RecoverCopy(true)
				v.Must(err)
				v.Must(v.Store.Rename(fixture.StoreDir, "/elsewhere"))
				v.StartAll()
				awaitTrouble(v, finding.TierAwaitsPoint.Cause, finding.Problem)
				if p, _ := v.Brokers[0].Node.Peek("orders"); p.Replica.Leading {
					t.Error("the partition would take writes at offsets that the store has")
				}
				if givesUp {
					alter(v, "orders", config.RemoteStorageKey, "false")
					v.Produce(v.Admin, "orders", 0, 6, 7)
					return
				}
				v.Must(v.Store.Rename("/elsewhere", fixture.StoreDir))
				v.Produce(v.Admin, "orders", 0, 9, 10)
				if wantHistory(v, 10); v.Tier("orders", 0).Attached.Origin.Point.String() != newest {
					t.Errorf("the record is %+v", v.Tier("orders", 0))
				}
				v.Call(claimCall)
				v.WantRestored("orders", v.VerifiedPoint(), v.Records("orders"))
			})
		})
	}
}
