package cluster_test

import (
	"context"
	"path"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/vfs"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/brokertest"
)

func writeKeys(r *brokertest.Standalone, c *kgo.Client, topic string, keys ...string) {
	r.T.Helper()
	for _, key := range keys {
		if err := c.ProduceSync(context.Background(), &kgo.Record{Topic: topic, Key: []byte(key),
			Value: []byte("v")}).FirstErr(); err != nil {
			r.T.Fatal(err)
		}
	}
}

// Starting a compaction needs the Delete permission on the topic. Requesting an estimate needs Delete, or
// AlterConfigs, which could make the topic compacted.
func TestCompaction_Rights(t *testing.T) {
	for op, want := range map[kadm.ACLOperation][2]bool{kadm.OpWrite: {}, kadm.OpAlterConfigs: {false, true}, kadm.OpDelete: {true, true}} {
		brokertest.Bubble(t, func(t *testing.T) {
			r := brokertest.NewStandalone(t, 1, "super.users", "User:ANONYMOUS")
			r.MustStart()
			c := r.Client()
			r.CreateTopic(c, "kv", 1, "cleanup.policy", "compact")
			writeKeys(r, c, "kv", "a", "a")
			rule := kadm.NewACLs().Topics("kv").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:ANONYMOUS").Operations(op,
				kadm.OpRead)
			if _, err := kadm.NewClient(c).CreateACLs(context.Background(), rule); err != nil {
				t.Fatal(err)
			}
			brokertest.AlterCluster(t, kadm.NewClient(c), "security.mode", "enforce")
			_ = r.Stop()
			r.Settings = append(r.Settings, brokertest.Setting("super.users", "User:somebody"))
			r.MustStart()
			for i, what := range []int64{wire.OffsetCompact, wire.OffsetEstimate} {
				if _, code := brokertest.AskCompaction(t, c, "kv", what, 2); (code == kafka.ErrNone) != want[i] ||
					!want[i] && code != kafka.ErrTopicAuthorizationFailed {
					t.Errorf("%v, offset %d: %v", op, what, code)
				}
			}
			<-time.After(time.Minute)
			r.WantPairs("kv", map[bool]string{false: "0:a=v 1:a=v", true: "1:a=v"}[want[0]])
		})
	}
}

// While compaction is paused, the health report must name the overdue partition. Once resumed, compaction must run
// at the throttled rate, and the metrics must show its result.
func TestCompaction_PausedIsLate(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 1, "admin.listen", brokertest.StandaloneAdminAddress, "log.cleaner.enable", "false",
			"log.cleaner.io.max.bytes.per.second", "1024")
		r.MustStart()
		c := r.Client()
		r.CreateTopic(c, "kv", 1, "cleanup.policy", "compact", "segment.ms", "60000")
		writeKeys(r, c, "kv", strings.Split(strings.Repeat("ab", 50), "")...) // 7,000 bytes, read three times
		<-time.After(17 * time.Minute)
		if _, body := r.Get("/v1/status"); !strings.Contains(body, "these partitions grow: kv-0. kv-0: compaction is paused") ||
			r.Metrics()["holdfast_cleaner_late_partitions"] != 1 {
			t.Errorf("status: %s", body)
		}
		brokertest.AlterCluster(t, kadm.NewClient(c), "log.cleaner.enable", "true")
		for _, rounds := range []float64{0, 1} {
			<-time.After(15 * time.Second)
			if m := r.Metrics(); m["holdfast_cleaner_rounds_total"] != rounds || m["holdfast_cleaner_removed_records_total"] != 98*rounds ||
				m["holdfast_cleaner_late_partitions"] != 0 {
				t.Errorf("expected %v rounds: %v", rounds, m["holdfast_cleaner_rounds_total"])
			}
		}
	})
}

// The cleaner must examine only partitions that have changed, and must forget a deleted topic.
func TestCompaction_IdlePartitionsAreLeftAlone(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 1, "admin.listen", brokertest.StandaloneAdminAddress)
		r.MustStart()
		c := r.Client()
		r.CreateTopic(c, "idle", 100, "cleanup.policy", "compact")
		r.CreateTopic(c, "gone", 10, "cleanup.policy", "compact")
		writeKeys(r, c, "idle", "a")
		<-time.After(time.Minute)
		if _, err := kadm.NewClient(c).DeleteTopic(context.Background(), "gone"); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		before := r.Metrics()["holdfast_cleaner_looks_total"]
		writeKeys(r, c, "idle", "a")
		<-time.After(10 * time.Minute)
		// The cleaner examines the partition once for the append, and once when the record is committed.
		if looks := r.Metrics()["holdfast_cleaner_looks_total"] - before; before < 100 || looks < 1 || looks > 2 {
			t.Errorf("%v looks at first, and %v for one write in ten minutes", before, looks)
		}
	})
}

// If the active segment cannot be rolled, the status must report the failure, and compaction must run once the
// failure ends.
func TestCompaction_SegmentThatCannotBeClosedIsLate(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 1, "admin.listen", brokertest.StandaloneAdminAddress)
		r.MustStart()
		c := r.Client()
		r.CreateTopic(c, "kv", 1, "cleanup.policy", "compact", "max.compaction.lag.ms", "10000")
		writeKeys(r, c, "kv", "a", "a")
		heal := r.Env.Disk.Inject(vfs.Fault{Op: vfs.OpOpen, Path: path.Join(brokertest.DataDir, "kv-0", "*2.log"), Err: syscall.EMFILE})
		<-time.After(time.Minute)
		if _, body := r.Get("/v1/status"); !strings.Contains(body, "cannot close the segment") {
			t.Errorf("status: %s", body)
		}
		heal()
		<-time.After(15 * time.Minute)
		r.WantPairs("kv", "1:a=v")
	})
}

// A partition that is repeated in a request must be rejected, so that a small request cannot ask for many reports.
func TestCompaction_EachPartitionIsAnsweredOnce(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		r := brokertest.NewStandalone(t, 1)
		r.MustStart()
		c := r.Client()
		r.CreateTopic(c, "kv", 1, "cleanup.policy", "compact")
		q := kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "kv",
			Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: wire.OffsetCompact}, {Offset: wire.OffsetCompact}}}}}
		answer, err := q.RequestWith(t.Context(), c.Broker(1))
		if err != nil {
			t.Fatal(err)
		}
		if p := answer.Topics[0].Partitions; p[0].ErrorCode != 0 || kafka.ErrorCode(p[1].ErrorCode) != kafka.ErrInvalidRequest {
			t.Errorf("answered %+v", p)
		}
	})
}
