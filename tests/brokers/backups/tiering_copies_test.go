package backups_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/config"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

const (
	historyRecords, historyRecordBytes = 160, 256 << 10
	// copyRate keeps each fetch small in comparison with the disks of these tests.
	copyRate = 1 << 20
	oneDay   = "86400000"
)

var fastEviction = []string{config.ArchiveSettleKey, "1000", config.ArchiveIntervalKey, "20000",
	"log.retention.check.interval.ms", "1000", "log.segment.delete.delay.ms", "0"}

// startWithOldOrders starts a cluster whose tiered topic "orders" has month-old records, and a local retention of a day.
func startWithOldOrders(t *testing.T, brokers int) fixture.ArchiveCluster {
	v := fixture.StartArchiveCluster(t, brokers, fastEviction...)
	tieredTopic(v, "orders", 1, config.LocalRetentionMsKey, oneDay, "segment.bytes", "1048576")
	random := rand.NewChaCha8([32]byte{})
	for range historyRecords {
		r := &kgo.Record{Topic: "orders", Value: make([]byte, historyRecordBytes), Timestamp: time.Now().AddDate(0, -1, 0)}
		_, _ = random.Read(r.Value) // ChaCha8.Read never fails.
		v.Must(v.Admin.ProduceSync(t.Context(), r).FirstErr())
	}
	return v
}

// shrinkDisk leaves the broker 20 MiB above twice its reserve, which is an eighth of a small disk. The result fails the
// test if the disk has reached the reserve.
func shrinkDisk(t *testing.T, b *brokertest.Broker) (wantRoom func()) {
	free, total, _ := b.Env.FS.Space(brokertest.DataDir)
	b.Env.Disk.SetCapacity((total - free + 20<<20) * 4 / 3)
	return func() {
		if free, total, _ := b.Env.FS.Space(brokertest.DataDir); free < total/8 {
			t.Fatalf("%s refuses producers: %d of %d bytes are free", b.Host, free, total)
		}
	}
}

func beginSlowRestore(v fixture.ArchiveCluster) {
	call := fixture.RestoreAs("orders", "copy", v.Point().Point)
	call.Restore.Throttle = new(int64(copyRate))
	v.BeginRestore(call)
}

func awaitFinding(v fixture.ArchiveCluster, text string) {
	v.T.Helper()
	v.Await("health says "+text, func() bool { return strings.Contains(fmt.Sprint(archivestatus.Findings(v.State())), text) })
}

func TestTieredCopy_ARestoreWaitsForEviction(t *testing.T) {
	for _, small := range []string{"leader", "follower"} {
		t.Run(small, func(t *testing.T) {
			brokertest.Bubble(t, func(t *testing.T) {
				v := startWithOldOrders(t, 2)
				beginSlowRestore(v)
				b := v.Brokers[0]
				if (v.Leader(v.Admin, "copy", 0) == b) != (small == "leader") {
					b = v.Brokers[1]
				}
				wantRoom, hasWaited, copied := shrinkDisk(t, b), false, int64(0)
				v.Await("the restore ends", func() bool {
					wantRoom()
					s := v.State()
					hasWaited = hasWaited || strings.Contains(fmt.Sprint(archivestatus.Findings(s)), "waits for the eviction")
					copied = max(copied, s.Restores[0].Bytes)
					return s.Restores[0].Phase == "restored"
				})
				if !hasWaited || copied < historyRecords*historyRecordBytes*9/10 {
					t.Errorf("the status has shown a wait: %v, and at most %d copied bytes", hasWaited, copied)
				}
				v.ReadAll("copy", 0, historyRecords)
			})
		})
	}
}

func TestTieredCopy_ARestoreGoesOnWhileEvictionIsStopped(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startWithOldOrders(t, 1)
		shrinkDisk(t, v.Brokers[0])
		beginSlowRestore(v)
		awaitFinding(v, "waits for the eviction")
		copied := v.State().Restores[0].Bytes
		setForAll(v, config.DeletionPausedKey, "true")
		awaitFinding(v, "nothing is evicted in copy-0: deletion.paused")
		v.Await("the restore goes on", func() bool { return v.State().Restores[0].Bytes > copied+4<<20 })
	})
}

func TestTieredCopy_AMirrorWarnsUntilItIsTiered_AndThenWaitsForEviction(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startWithOldOrders(t, 1)
		w := v.Another(1, append([]string{"mirror.link." + fixture.LinkName + ".bootstrap.servers", v.Addresses()}, fastEviction...)...)
		s := fixture.Sites{T: t, Source: v.TxnCluster, Target: w.TxnCluster}
		says := func(text string) bool {
			return strings.Contains(fmt.Sprint(mirrorstatus.Summarize(s.Status()).Problems), text)
		}
		w.Call(archivecall.Call{Kind: archivecall.Init, Beside: true})
		wantRoom := shrinkDisk(t, w.Brokers[0])
		s.Call(mirrorcall.Call{Kind: mirrorcall.Create, Topics: []string{"orders"}, Throttle: new(int64(copyRate))})
		w.Await("the status has the fix", func() bool {
			return says("`holdfast topic alter orders --set remote.storage.enable=true --set local.retention.ms=1d`")
		})
		w.SetTopic("orders", config.RemoteStorageKey, "true")
		w.Await("the status asks only for a limit", func() bool { return says("sets a limit") && !says("tiered at the source") })
		w.SetTopic("orders", config.LocalRetentionMsKey, oneDay)
		s.AwaitProblem("orders", "awaits-eviction")
		w.Await("the mirror catches up", func() bool {
			wantRoom()
			l := mirrorstatus.Summarize(s.Status())
			return l.Offsets == historyRecords && len(l.Problems) == 0
		})
	})
}

func TestTiering_RemovingUndeclaredSettingsConverges(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		v := startTieredRig(t, 1)
		tieredTopic(v, "orders", 1)
		v.Produce(v.Admin, "orders", 0, 0, 5)
		v.MakeEvictable("orders", 0, 5)
		adm := kadm.NewClient(v.Admin)
		wantDefaults := func(when string) {
			for key, value := range map[string]string{"cleanup.policy": "delete", config.DurabilityKey: "fsync"} {
				removed, err := adm.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: key}}, "orders")
				v.Must(err)
				v.Must(removed[0].Err)
				described, err := adm.DescribeTopicConfigs(t.Context(), "orders")
				v.Must(err)
				stored := v.Metadata().TopicByName("orders").Configs[key]
				for _, c := range described[0].Configs {
					if c.Key == key && (c.Source != kmsg.ConfigSourceDefaultConfig || c.MaybeValue() != value || stored != value) {
						t.Errorf("%s, %s is stored as %q, and described as %q from %v", when, key, stored, c.MaybeValue(), c.Source)
					}
				}
			}
		}
		wantDefaults("at first")
		setForAll(v, config.DurabilityKey, "page-cache")
		setForAll(v, "log.cleanup.policy", "compact")
		wantDefaults("with other defaults")
		v.SetTopic("orders", config.RemoteStorageKey, "false")
		wantDefaults("with tiering switched off")
	})
}
