package brokers_test

import (
	"context"
	"encoding/json"
	"fmt"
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
	"holdfast/internal/storage/compaction"
	"holdfast/internal/storage/logcheck"
)

// askCompaction sends broker 1 the request that `topic compact` sends for partition 0.
func askCompaction(t *testing.T, c *kgo.Client, topic string, what, below int64) (report compaction.Report, code kafka.ErrorCode) {
	t.Helper()
	ours := wire.DeleteRecordsRequest{TimeoutMillis: 5000, Topics: []wire.DeleteRecordsRequestTopic{{Topic: topic,
		Partitions: []wire.DeleteRecordsRequestTopicPartition{{Offset: what, CompactBelow: below}}}}}
	q, answer := &kmsg.DeleteRecordsRequest{Version: 2}, wire.DeleteRecordsResponse{}
	if err := q.ReadFrom(ours.Append(nil, 2)); err != nil {
		t.Fatal(err)
	}
	reply, err := c.Broker(1).RetriableRequest(context.Background(), q)
	if err == nil {
		err = answer.Decode(reply.AppendTo(nil), 2)
	}
	if err != nil {
		t.Fatal(err)
	}
	p := answer.Topics[0].Partitions[0]
	_ = json.Unmarshal([]byte(p.Compaction), &report) // an error response has no report
	return report, kafka.ErrorCode(p.ErrorCode)
}

func (r *rig) wantPairs(topic, want string) {
	r.t.Helper()
	records, err := r.readAll(topic, 0)
	var got []string
	for _, x := range records {
		got = append(got, fmt.Sprintf("%d:%s=%s", x.Offset, x.Key, x.Value))
	}
	if err != nil || strings.Join(got, " ") != want {
		r.t.Errorf("%s holds %v, expected %s: %v", topic, got, want, err)
	}
}

// A data directory of feature level 8 must open with its records and its ledger, and compaction must continue. The
// make.sh in its testdata directory shows how it was created.
func TestCompacted_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1)
		unpackKept(t, r.ground.Disk, "testdata/compacted/compacted.tar.gz")
		if err := logcheck.Check(r.ground.Disk, path.Join(dataDir, "prices-0"), func(f logcheck.Finding) {
			if f.Kind == logcheck.KindReceipt || f.Severity == logcheck.Fault {
				t.Error(f)
			}
		}); err != nil {
			t.Fatal(err)
		}
		r.mustStart()
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		r.wantPairs("prices", "3:salt=1 5:tea=2 6:rice= 7:oil=1 8:salt=2")
		if got, code := askCompaction(t, c, "prices", wire.OffsetCompact, 0); code != kafka.ErrNone || got.Cleaned != 8 || got.Keys != 3 {
			t.Errorf("%+v, %v", got, code)
		}
		if _, code := askCompaction(t, c, "prices", wire.OffsetCompact, 1<<62); code != kafka.ErrNone {
			t.Fatal(code)
		}
		<-time.After(time.Second)
		r.powerCut(5)
		r.mustStart()
		r.wantPairs("prices", "5:tea=2 6:rice= 7:oil=1 8:salt=2")
	})
}

func (r *rig) writeKeys(c *kgo.Client, topic string, keys ...string) {
	r.t.Helper()
	for _, key := range keys {
		if err := c.ProduceSync(context.Background(), &kgo.Record{Topic: topic, Key: []byte(key),
			Value: []byte("v")}).FirstErr(); err != nil {
			r.t.Fatal(err)
		}
	}
}

// Starting a compaction needs the Delete permission on the topic. Requesting an estimate needs Delete, or
// AlterConfigs, which could make the topic compacted.
func TestCompaction_Rights(t *testing.T) {
	for op, want := range map[kadm.ACLOperation][2]bool{kadm.OpWrite: {}, kadm.OpAlterConfigs: {false, true}, kadm.OpDelete: {true, true}} {
		bubble(t, func(t *testing.T) {
			r := newRig(t, 1, "super.users", "User:ANONYMOUS")
			r.mustStart()
			defer func() { _ = r.stop() }()
			c := r.client()
			defer c.Close()
			r.createTopic(c, "kv", 1, "cleanup.policy", "compact")
			r.writeKeys(c, "kv", "a", "a")
			rule := kadm.NewACLs().Topics("kv").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:ANONYMOUS").Operations(op,
				kadm.OpRead)
			if _, err := kadm.NewClient(c).CreateACLs(context.Background(), rule); err != nil {
				t.Fatal(err)
			}
			alterCluster(t, kadm.NewClient(c), "security.mode", "enforce")
			_ = r.stop()
			r.flags = append(r.flags, setting("super.users", "User:somebody"))
			r.mustStart()
			for i, what := range []int64{wire.OffsetCompact, wire.OffsetEstimate} {
				if _, code := askCompaction(t, c, "kv", what, 2); (code == kafka.ErrNone) != want[i] ||
					!want[i] && code != kafka.ErrTopicAuthorizationFailed {
					t.Errorf("%v, offset %d: %v", op, what, code)
				}
			}
			<-time.After(time.Minute)
			r.wantPairs("kv", map[bool]string{false: "0:a=v 1:a=v", true: "1:a=v"}[want[0]])
		})
	}
}

// While compaction is paused, the health report must name the overdue partition. Once resumed, compaction must run
// at the throttled rate, and the metrics must show its result.
func TestCompaction_PausedIsLate(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1, "admin.listen", adminAddress, "log.cleaner.enable", "false", "log.cleaner.io.max.bytes.per.second", "1024")
		r.mustStart()
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		r.createTopic(c, "kv", 1, "cleanup.policy", "compact", "segment.ms", "60000")
		r.writeKeys(c, "kv", strings.Split(strings.Repeat("ab", 50), "")...) // 7,000 bytes, read three times
		<-time.After(17 * time.Minute)
		if _, body := r.get("/v1/status"); !strings.Contains(body, "these partitions grow: kv-0. kv-0: compaction is paused") ||
			r.metrics()["holdfast_cleaner_late_partitions"] != 1 {
			t.Errorf("status: %s", body)
		}
		alterCluster(t, kadm.NewClient(c), "log.cleaner.enable", "true")
		for _, rounds := range []float64{0, 1} {
			<-time.After(15 * time.Second)
			if m := r.metrics(); m["holdfast_cleaner_rounds_total"] != rounds || m["holdfast_cleaner_removed_records_total"] != 98*rounds ||
				m["holdfast_cleaner_late_partitions"] != 0 {
				t.Errorf("expected %v rounds: %v", rounds, m["holdfast_cleaner_rounds_total"])
			}
		}
	})
}

// The cleaner must examine only partitions that have changed, and must forget a deleted topic.
func TestCompaction_IdlePartitionsAreLeftAlone(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1, "admin.listen", adminAddress)
		r.mustStart()
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		r.createTopic(c, "idle", 100, "cleanup.policy", "compact")
		r.createTopic(c, "gone", 10, "cleanup.policy", "compact")
		r.writeKeys(c, "idle", "a")
		<-time.After(time.Minute)
		if _, err := kadm.NewClient(c).DeleteTopic(context.Background(), "gone"); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		before := r.metrics()["holdfast_cleaner_looks_total"]
		r.writeKeys(c, "idle", "a")
		<-time.After(10 * time.Minute)
		// The cleaner examines the partition once for the append, and once when the record is committed.
		if looks := r.metrics()["holdfast_cleaner_looks_total"] - before; before < 100 || looks < 1 || looks > 2 {
			t.Errorf("%v looks at first, and %v for one write in ten minutes", before, looks)
		}
	})
}

// If the active segment cannot be rolled, the status must report the failure, and compaction must run once the
// failure ends.
func TestCompaction_SegmentThatCannotBeClosedIsLate(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1, "admin.listen", adminAddress)
		r.mustStart()
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		r.createTopic(c, "kv", 1, "cleanup.policy", "compact", "max.compaction.lag.ms", "10000")
		r.writeKeys(c, "kv", "a", "a")
		heal := r.ground.Disk.Inject(vfs.Fault{Op: vfs.OpOpen, Path: path.Join(dataDir, "kv-0", "*2.log"), Err: syscall.EMFILE})
		<-time.After(time.Minute)
		if _, body := r.get("/v1/status"); !strings.Contains(body, "cannot close the segment") {
			t.Errorf("status: %s", body)
		}
		heal()
		<-time.After(15 * time.Minute)
		r.wantPairs("kv", "1:a=v")
	})
}

// A partition that is repeated in a request must be rejected, so that a small request cannot ask for many reports.
func TestCompaction_EachPartitionIsAnsweredOnce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1)
		r.mustStart()
		defer func() { _ = r.stop() }()
		c := r.client()
		defer c.Close()
		r.createTopic(c, "kv", 1, "cleanup.policy", "compact")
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
