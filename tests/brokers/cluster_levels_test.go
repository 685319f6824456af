package brokers_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
)

// finalize requests the newest feature level, as `holdfast cluster upgrade` does. It returns the cluster's error
// message, or "" on success.
func (f *flock) finalize(c *kgo.Client) string {
	f.t.Helper()
	q := kmsg.NewPtrUpdateFeaturesRequest()
	u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	u.Feature, u.MaxVersionLevel, u.UpgradeType = "holdfast.version", int16(meta.FeatureLevelMax), 1
	q.FeatureUpdates = append(q.FeatureUpdates, u)
	got := request[*kmsg.UpdateFeaturesResponse](f.t, c, q)
	if got.ErrorCode == 0 {
		return ""
	}
	return fmt.Sprintf("%v: %s", kerr.ErrorForCode(got.ErrorCode), *got.ErrorMessage)
}

// finalized returns the cluster's finalized feature level.
func (f *flock) finalized(c *kgo.Client) meta.FeatureLevel {
	f.t.Helper()
	settle()
	q := kmsg.NewPtrApiVersionsRequest()
	q.ClientSoftwareName, q.ClientSoftwareVersion = "test", "1"
	for _, x := range request[*kmsg.ApiVersionsResponse](f.t, c, q).FinalizedFeatures {
		if x.Name == "holdfast.version" {
			return meta.FeatureLevel(x.MaxVersionLevel)
		}
	}
	f.t.Fatal("no feature level is told")
	return 0
}

// A new cluster must start at the newest feature level that all its initial brokers support.
func TestLevels_OfFounders(t *testing.T) {
	const old, newest = meta.LevelReleased, meta.FeatureLevelMax
	for i, known := range [][]meta.FeatureLevel{
		{newest}, {newest, newest}, {newest, newest, newest}, {old, newest, newest}, {newest, newest, old},
	} {
		bubble(t, func(t *testing.T) {
			f := newFlock(t, uint64(800+i), len(known))
			want := known[0]
			for n, level := range known {
				f.boxes[n].level, want = level, min(want, level)
			}
			f.startAll()
			defer f.stopAll()
			c := f.client()
			defer c.Close()
			if got := f.finalized(c); got != want {
				t.Errorf("founders that know %v begin at level %d", known, got)
			}
			f.createTopic(c, "orders", 1, int16(len(known)))
			f.produce(c, "orders", 0, 0, 5)
			for _, b := range f.boxes { // the state stored at cluster creation must not break a restart
				if err := b.stop(); err != nil && len(known) > 2 {
					t.Error(err)
				}
				f.startAll()
			}
			f.produce(c, "orders", 0, 5, 10)
			wantValues(t, f.readAll("orders", 0, 10), numbers(0, 10))
		})
	}
}

// While records are written, the brokers are upgraded one by one, downgraded, and upgraded again. Only then is the
// new feature level finalized, after which the older version must be refused.
func TestLevels_UpgradeWithAWayBack(t *testing.T) {
	const old, newest = meta.LevelReleased, meta.FeatureLevelMax
	busyBubble(t, func(t *testing.T) {
		f := newFlock(t, 810, 3)
		for _, b := range f.boxes {
			b.level = old
		}
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 1, 3)
		var leave atomic.Bool
		written := make(chan int)
		go func() {
			n := 0
			for ; !leave.Load(); n++ {
				f.produce(c, "orders", 0, n, n+1)
				<-time.After(5 * time.Millisecond)
			}
			written <- n
		}()
		roll := func(level meta.FeatureLevel, boxes ...*box) {
			for _, b := range boxes {
				f.awaitISR(c, "orders", 0, 3)
				if err := b.stop(); err != nil {
					t.Errorf("stop of broker %d: %v", b.id, err)
				}
				b.level = level
				f.startAll()
			}
			if got := f.finalized(c); got != old {
				t.Errorf("level %d before anybody has finalised it", got)
			}
		}
		roll(newest, f.boxes[:2]...)
		if said := f.finalize(c); !strings.Contains(said, "broker 3 runs an older version") || strings.Contains(said, "broker 1") {
			t.Errorf("finalise beside an older broker: %q", said)
		}
		roll(newest, f.boxes[2])
		roll(old, f.boxes...)
		roll(newest, f.boxes...)
		if said := f.finalize(c); said != "" {
			t.Errorf("finalise: %s", said)
		}
		late := f.boxes[1]
		if err := late.stop(); err != nil {
			t.Error(err)
		}
		late.level = old
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := late.start(ctx); err == nil || !strings.Contains(err.Error(), "start broker 2 with a newer version") {
			t.Errorf("an older version after that: %v", err)
		}
		late.node, late.level = nil, newest
		f.startAll()
		leave.Store(true)
		n := <-written
		if got := f.finalized(c); got != newest {
			t.Errorf("level %d after it was finalised", got)
		}
		wantValues(t, f.readAll("orders", 0, n), numbers(0, n))
	})
}
