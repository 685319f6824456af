package brokers_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
)

// oneBroker is the data directory of a broker from the time when there was only one.
// make.sh beside it tells how it was made.
const oneBroker = "testdata/onebroker/onebroker.tar.gz"

// oldRecords are what the directory holds, by partition, each with its offset.
func oldRecords() map[kafka.TopicPartition][]string {
	orders, customers := kafka.TopicPartition{Topic: "orders"}, kafka.TopicPartition{Topic: "customers"}
	all := map[kafka.TopicPartition][]string{}
	for i := range 420 { // the last 20 are in the journal only
		all[orders] = append(all[orders], fmt.Sprintf("%d: order %-94d", i, i))
	}
	for customers.Partition = range kafka.PartitionIndex(2) {
		for i := range 50 {
			all[customers] = append(all[customers], fmt.Sprintf("%d: customer %d, source:import, partition:%d, key-%d", i, i, customers.Partition, i))
		}
	}
	return all
}

// tell writes a record as oldRecords does.
func tell(rec *kgo.Record) string {
	text := fmt.Sprintf("%d: %s", rec.Offset, rec.Value)
	for _, h := range rec.Headers {
		text += fmt.Sprintf(", %s:%s", h.Key, h.Value)
	}
	if rec.Key != nil {
		text += ", " + string(rec.Key)
	}
	return text
}

// wantOldState demands the topics, their settings and the offsets of the group. more are
// topics beside orders and customers.
func wantOldState(t *testing.T, c *kgo.Client, more ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	adm := kadm.NewClient(c)
	topics, err := adm.ListTopics(ctx)
	want := slices.Sorted(slices.Values(append(more, "customers", "orders")))
	if got := topics.Names(); err != nil || !slices.Equal(got, want) {
		t.Errorf("topics %v, %v", got, err)
	}
	for _, want := range [][3]string{{"customers", "retention.ms", "86400000"}, {"orders", "segment.bytes", "16384"}} {
		settings, err := adm.DescribeTopicConfigs(ctx, want[0])
		if err != nil || len(settings) != 1 {
			t.Fatalf("settings of %s: %v, %v", want[0], settings, err)
		}
		if !slices.ContainsFunc(settings[0].Configs, func(s kadm.Config) bool { return s.Key == want[1] && s.MaybeValue() == want[2] }) {
			t.Errorf("%s has lost %s=%s", want[0], want[1], want[2])
		}
	}
	offsets, err := adm.FetchOffsets(ctx, "billing")
	if got, ok := offsets.Lookup("orders", 0); err != nil || !ok || got.At != 150 || len(offsets) != 1 {
		t.Errorf("offsets of the group: %v, %v, want 150", offsets, err)
	}
}

// wantOldRecords demands every record of the directory, and after them those of orders
// that came later: the numbers from 0 to more.
func wantOldRecords(t *testing.T, more int, read func(at kafka.TopicPartition, want int) []*kgo.Record) {
	t.Helper()
	for at, want := range oldRecords() {
		for i := 0; i < more && at.Topic == "orders"; i++ {
			want = append(want, fmt.Sprintf("%d: %d", len(want), i))
		}
		var got []string
		for _, rec := range read(at, len(want)) {
			got = append(got, tell(rec))
		}
		if i := firstDifference(got, want); i >= 0 {
			t.Errorf("%v: %d records, want %d; they differ from record %d on: %q, want %q", at, len(got), len(want), i, got[i:min(i+1, len(got))], want[i:min(i+1, len(want))])
		}
	}
}

// firstDifference is where two lists begin to differ, -1 when they are equal.
func firstDifference(a, b []string) int {
	for i := range max(len(a), len(b)) {
		if i >= len(a) || i >= len(b) || a[i] != b[i] {
			return i
		}
	}
	return -1
}

// TestOneBroker_Opens: the directory of the one-broker version opens with everything
// that is in it, takes more records, and opens again, after a stop and after a power cut.
func TestOneBroker_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1, "metadata.migrate", "true")
		unpackKept(t, r.ground.Disk, oneBroker)
		read := func(at kafka.TopicPartition, _ int) []*kgo.Record {
			records, err := r.readAll(at.Topic, int32(at.Partition))
			if err != nil {
				t.Error(err)
			}
			return records
		}
		for i, end := range []func(){func() { _ = r.stop() }, func() { r.powerCut(5) }, func() { _ = r.stop() }} {
			r.mustStart()
			c := r.client()
			wantOldState(t, c)
			wantOldRecords(t, i*10, read)
			r.produceN(c, "orders", i*10, 10)
			wantOldRecords(t, i*10+10, read)
			c.Close()
			end()
		}
	})
}

// TestOneBroker_Grows: the same directory gets two fresh brokers beside it, whose addresses
// it was told or not. Everything is copied to them, and they have it when the old broker is dead.
func TestOneBroker_Grows(t *testing.T) {
	for _, alone := range []bool{true, false} {
		t.Run(fmt.Sprintf("alone=%v", alone), func(t *testing.T) {
			bubble(t, func(t *testing.T) { growOneBroker(t, alone) })
		})
	}
}

func growOneBroker(t *testing.T, alone bool) {
	f := newFlock(t, 6, 3, "metadata.migrate", "true")
	old := f.boxes[0]
	unpackKept(t, old.ground.Disk, oneBroker)
	defer f.stopAll()
	old.alone = alone
	if err := old.start(context.Background()); err != nil {
		t.Fatal(err)
	}
	f.startAll()
	c := f.client()
	defer c.Close()
	for _, b := range f.boxes {
		f.awaitVoters(c, 3, b.node.Identity().DirectoryID)
	}
	f.produce(c, "orders", 0, 0, 10)

	var copies kadm.AlterPartitionAssignmentsReq
	partitions := map[string]int32{"orders": 1, "customers": 2, "__consumer_offsets": 2}
	for topic, n := range partitions {
		for p := range n {
			copies.Assign(topic, p, []int32{1, 2, 3})
		}
	}
	if got, err := kadm.NewClient(c).AlterPartitionAssignments(context.Background(), copies); err != nil || got.Error() != nil {
		t.Fatalf("reassign: %v, %v", err, got.Error())
	}
	for topic, n := range partitions {
		for p := range n {
			f.awaitISR(c, topic, p, 3)
		}
	}
	old.kill(3)
	f.produce(c, "orders", 0, 10, 20)
	wantOldState(t, c)
	wantOldRecords(t, 20, func(at kafka.TopicPartition, want int) []*kgo.Record {
		return f.readAll(at.Topic, int32(at.Partition), want)
	})
}
