package brokers_test

import (
	"bytes"
	"context"
	"path"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/platform/vfs"
)

// A value that compaction removed must also be erased from the journal (the broker's write-ahead log), even if the
// topic gets no more writes, and even if the broker stops or loses power before the erasure.
func TestErase_ACompactedValueLeavesTheJournal(t *testing.T) {
	bubble(t, func(t *testing.T) {
		k := newCompactedRig(t, 0)
		defer k.close()
		<-time.After(time.Minute)
		has := func(b *box) bool {
			all, err := vfs.ReadFile(b.ground.Disk, path.Join(dataDir, "holdfast.journal"), 256<<20)
			if err != nil {
				t.Fatal(err)
			}
			return bytes.Contains(all, []byte("PRIVATE"))
		}
		for _, value := range []string{"PRIVATE", "public"} {
			r := &kgo.Record{Topic: "kv", Key: []byte("a"), Value: []byte(value)}
			if err := k.c.ProduceSync(context.Background(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(4 * time.Second)
		k.want("a=public")
		runs, stops, dies := k.boxes[0], k.boxes[1], k.boxes[2]
		if !has(runs) || !has(stops) || !has(dies) {
			t.Fatal("the test needs the value in every journal")
		}
		dies.powerCut(1)
		k.startAll()
		if err := stops.stop(); err != nil || has(stops) {
			t.Errorf("a broker that has stopped in order has the value: %v (%v)", has(stops), err)
		}
		<-time.After(20 * time.Second)
		if has(runs) || has(dies) {
			t.Errorf("the value is still there: %v on the broker that runs on, %v after a power cut", has(runs), has(dies))
		}
	})
}
