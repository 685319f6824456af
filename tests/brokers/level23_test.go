package brokers_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/cluster/meta"
)

func TestLevel23_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 2, 1)
		unpackKept(t, f.boxes[0].ground.Disk, "testdata/level23/level23.tar.gz")
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		if got := f.finalized(c); got != meta.LevelScale {
			t.Errorf("level %d", got)
		}
		wantValues(t, f.readAll("orders", 0, 10), numbers(0, 10))
	})
}

// A large metadata snapshot must reach a voter that was down and a broker that joins, at feature level 23 and at
// the level before.
func TestLevel23_LargeSnapshotArrives(t *testing.T) {
	skipWhereMetadataIsChecked(t)
	for _, level := range []meta.FeatureLevel{meta.LevelScale - 1, meta.LevelScale} {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, 23, 3)
			f.boxes[0].level = level
			f.startAll()
			defer f.stopAll()
			c := f.client()
			defer c.Close()
			if err := f.boxes[2].stop(); err != nil {
				t.Fatal(err)
			}
			// Write more metadata entries than the log keeps before a snapshot, and enough data for a snapshot of
			// two pieces.
			for n := range 1300 {
				name := fmt.Sprint(n, strings.Repeat("x", 900))
				var entries []kadm.AlterClientQuotaEntry
				for m := range 8 {
					entries = append(entries, kadm.AlterClientQuotaEntry{
						Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: new(fmt.Sprint(m, "-", name))}},
						Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1000}}})
				}
				if results, err := kadm.NewClient(c).AlterClientQuotas(t.Context(), entries); err != nil || results[0].Err != nil {
					t.Fatal(results, err)
				}
			}
			<-time.After(time.Second)
			f.boxes = append(f.boxes, &box{f: f, id: 4, host: "broker4", ground: f.world.Host("broker4", 4)})
			f.startAll()
			f.createTopic(c, "orders", 1, 4)
			f.awaitISR(c, "orders", 0, 4)
		})
	}
}
