package brokers_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
)

// level3 is a data directory from before metadata feature level 4. make.sh beside it
// tells how it was made.
const level3 = "testdata/level3/level3.tar.gz"

// TestLevel3_Opens: the directory opens with everything that is in it, among that a topic
// in page-cache mode and one that was deleted and made again. It takes more records, also
// in a topic that is made again now, and opens again after a stop and after a power cut.
func TestLevel3_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	bubble(t, func(t *testing.T) {
		r := newRig(t, 1, "metadata.migrate", "true")
		unpackKept(t, r.ground.Disk, level3)
		values := func(topic string) (all []string) {
			records, err := r.readAll(topic, 0)
			if err != nil {
				t.Error(err)
			}
			for _, rec := range records {
				all = append(all, string(rec.Value))
			}
			return all
		}
		again := []string{"of the second topic"}
		for i, end := range []func(){func() { _ = r.stop() }, func() { r.powerCut(5) }, func() { _ = r.stop() }} {
			r.mustStart()
			c := r.client()
			wantOldState(t, c, "again", "cached")
			wantOldRecords(t, i*10, func(at kafka.TopicPartition, _ int) []*kgo.Record {
				records, err := r.readAll(at.Topic, int32(at.Partition))
				if err != nil {
					t.Error(err)
				}
				return records
			})
			if got, want := values("cached"), numbers(0, 10); !slices.Equal(got, want) {
				t.Errorf("the topic in page-cache mode has %q, want %q", got, want)
			}
			if got := values("again"); !slices.Equal(got, again) {
				t.Errorf("the topic that was made again has %q, want %q", got, again)
			}
			r.produceN(c, "orders", i*10, 10)
			remake(t, c, "again")
			r.produceN(c, "again", 0, 5)
			again = numbers(0, 5)
			c.Close()
			end()
		}
	})
}

// remake deletes a topic and makes it again.
func remake(t *testing.T, c *kgo.Client, topic string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	adm := kadm.NewClient(c)
	if _, err := adm.DeleteTopic(ctx, topic); err != nil {
		t.Fatal(err)
	}
	if _, err := adm.CreateTopic(ctx, 1, 1, nil, topic); err != nil {
		t.Fatal(err)
	}
}
