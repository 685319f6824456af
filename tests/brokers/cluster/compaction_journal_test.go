package cluster_test

import (
	"bytes"
	"context"
	"path"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// A value that compaction removed must also be erased from the journal (the broker's write-ahead log), even if the
// topic gets no more writes, and even if the broker stops or loses power before the erasure.
func TestErase_ACompactedValueLeavesTheJournal(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		k := fixture.StartCompacted(t)
		<-time.After(time.Minute)
		has := func(b *brokertest.Broker) bool {
			all, err := vfs.ReadFile(b.Env.Disk, path.Join(brokertest.DataDir, "holdfast.journal"), 256<<20)
			if err != nil {
				t.Fatal(err)
			}
			return bytes.Contains(all, []byte("PRIVATE"))
		}
		for _, value := range []string{"PRIVATE", "public"} {
			r := &kgo.Record{Topic: "kv", Key: []byte("a"), Value: []byte(value)}
			if err := k.Admin.ProduceSync(context.Background(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(4 * time.Second)
		k.Want("a=public")
		runs, stops, dies := k.Brokers[0], k.Brokers[1], k.Brokers[2]
		if !has(runs) || !has(stops) || !has(dies) {
			t.Fatal("the test needs the value in every journal")
		}
		dies.PowerCut(1)
		k.StartAll()
		if err := stops.Stop(); err != nil || has(stops) {
			t.Errorf("a broker that has stopped in order has the value: %v (%v)", has(stops), err)
		}
		<-time.After(20 * time.Second)
		if has(runs) || has(dies) {
			t.Errorf("the value is still there: %v on the broker that runs on, %v after a power cut", has(runs), has(dies))
		}
	})
}
