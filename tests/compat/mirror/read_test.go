//go:build rig

package mirror_test

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/rig"
	"holdfast/tests/harness/sites"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// within returns a context whose timeout ends a test step that hangs.
func within(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// longTimeout extends the client's request timeout, because the brokers share a busy machine.
var longTimeout = kgo.RequestTimeoutOverhead(20 * time.Second)

func newClient(t *testing.T, addr string) *kgo.Client {
	return rig.NewClient(t, addr, longTimeout, kgo.RecordPartitioner(kgo.ManualPartitioner()))
}

// place identifies a topic partition.
type place struct {
	topic     string
	partition int32
}

func placeOf(r *kgo.Record) place { return place{r.Topic, r.Partition} }

// logs holds the records of each partition in offset order.
type logs map[place][]*kgo.Record

func (l logs) count() (n int) {
	for _, records := range l {
		n += len(records)
	}
	return n
}

// text formats every field of a record that a mirror must preserve. It distinguishes null from empty.
func text(r *kgo.Record) string {
	return fmt.Sprintf("offset %d, time %d of type %d, key %s, value %s, headers %#v",
		r.Offset, r.Timestamp.UnixMilli(), r.Attrs.TimestampType(), quoted(r.Key), quoted(r.Value), r.Headers)
}

func quoted(b []byte) string {
	if b == nil {
		return "null"
	}
	return fmt.Sprintf("%q", b)
}

// read returns all currently committed records of the topics.
func read(t *testing.T, cl *kgo.Client, topics ...string) logs {
	t.Helper()
	all := logs{}
	for at, records := range sites.Read(t, cl, topics...) {
		all[place{at.Topic, at.Partition}] = records
	}
	return all
}

// wantEqual compares two sets of logs and reports the first difference in each partition.
func wantEqual(t *testing.T, what string, got, want logs) {
	t.Helper()
	for at, records := range want {
		if len(got[at]) != len(records) {
			t.Errorf("%s, %v: got %d records, want %d", what, at, len(got[at]), len(records))
		}
		for i := range min(len(records), len(got[at])) {
			if a, b := text(got[at][i]), text(records[i]); a != b {
				t.Errorf("%s, %v:\n got %s\nwant %s", what, at, a, b)
				break
			}
		}
	}
}

// group is a consumer group whose consumer is started several times.
type group struct {
	name   string
	topics []string
	seen   logs
}

// consume reads count records, commits their offsets and leaves the group. Without a committed offset it would
// begin at the start and repeat records.
func (g *group) consume(t *testing.T, addr string, count int) {
	t.Helper()
	cl := rig.NewClient(t, addr, longTimeout, kgo.ConsumerGroup(g.name), kgo.ConsumeTopics(g.topics...), kgo.DisableAutoCommit(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(200*time.Millisecond), kgo.FetchMaxPartitionBytes(8<<10))
	defer cl.Close()
	ctx := within(t)
	for count > 0 {
		fetches := cl.PollRecords(ctx, count)
		if ctx.Err() != nil {
			t.Fatalf("group %s still waits for %d records", g.name, count)
		}
		for r := range fetches.RecordsAll() {
			g.seen[placeOf(r)] = append(g.seen[placeOf(r)], r)
			count--
		}
	}
	must(t, cl.CommitUncommittedOffsets(ctx))
}

// committed returns a group's committed offsets.
func committed(t *testing.T, cl *kgo.Client, group string) (offsets kadm.OffsetResponses) {
	t.Helper()
	sites.Await(t, "group "+group+" tells its offsets", func() (err error) {
		if offsets, err = kadm.NewClient(cl).FetchOffsets(within(t), group); err != nil {
			return err
		}
		return offsets.Error()
	})
	return offsets
}
