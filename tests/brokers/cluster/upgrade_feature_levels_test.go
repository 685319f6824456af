package cluster_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/tests/harness/brokertest"
)

// A new cluster must start at the newest feature level that all its initial brokers support.
func TestLevels_OfFounders(t *testing.T) {
	const old, newest = meta.MinServingLevel, meta.FeatureLevelMax
	for i, known := range [][]meta.FeatureLevel{
		{newest}, {newest, newest}, {newest, newest, newest}, {old, newest, newest}, {newest, newest, old},
	} {
		brokertest.Bubble(t, func(t *testing.T) {
			f := brokertest.New(t, brokertest.Options{Brokers: len(known), Seed: uint64(800 + i)})
			want := known[0]
			for n, level := range known {
				f.Brokers[n].Level, want = level, min(want, level)
			}
			f.StartAll()
			c := f.Client()
			if got := f.Finalized(c); got != want {
				t.Errorf("founders that know %v begin at level %d", known, got)
			}
			f.CreateTopic(c, "orders", 1, int16(len(known)))
			f.Produce(c, "orders", 0, 0, 5)
			for _, b := range f.Brokers { // the state stored at cluster creation must not break a restart
				if err := b.Stop(); err != nil && len(known) > 2 {
					t.Error(err)
				}
				f.StartAll()
			}
			f.Produce(c, "orders", 0, 5, 10)
			brokertest.WantValues(t, f.ReadAll("orders", 0, 10), brokertest.Numbers(0, 10))
		})
	}
}

// While records are written, the brokers are upgraded one by one, downgraded, and upgraded again. Only then is the
// new feature level finalized, after which the older version must be refused.
func TestLevels_UpgradeWithAWayBack(t *testing.T) {
	const old, newest = meta.MinServingLevel, meta.FeatureLevelMax
	brokertest.BusyBubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 810})
		for _, b := range f.Brokers {
			b.Level = old
		}
		f.StartAll()
		c := f.Client()
		f.CreateTopic(c, "orders", 1, 3)
		var leave atomic.Bool
		written := make(chan int)
		go func() {
			n := 0
			for ; !leave.Load(); n++ {
				f.Produce(c, "orders", 0, n, n+1)
				<-time.After(5 * time.Millisecond)
			}
			written <- n
		}()
		roll := func(level meta.FeatureLevel, boxes ...*brokertest.Broker) {
			for _, b := range boxes {
				f.AwaitISR(c, "orders", 0, 3)
				if err := b.Stop(); err != nil {
					t.Errorf("stop of broker %d: %v", b.ID, err)
				}
				b.Level = level
				f.StartAll()
			}
			if got := f.Finalized(c); got != old {
				t.Errorf("level %d before anybody has finalised it", got)
			}
		}
		roll(newest, f.Brokers[:2]...)
		if said := f.Finalize(c); !strings.Contains(said, "broker 3 last ran an older version") || strings.Contains(said, "broker 1") {
			t.Errorf("finalise beside an older broker: %q", said)
		}
		roll(newest, f.Brokers[2])
		roll(old, f.Brokers...)
		roll(newest, f.Brokers...)
		if said := f.Finalize(c); said != "" {
			t.Errorf("finalise: %s", said)
		}
		late := f.Brokers[1]
		if err := late.Stop(); err != nil {
			t.Error(err)
		}
		late.Level = old
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := late.Start(ctx); err == nil || !strings.Contains(err.Error(), "start broker 2 with a newer version") {
			t.Errorf("an older version after that: %v", err)
		}
		late.Node, late.Level = nil, newest
		f.StartAll()
		leave.Store(true)
		n := <-written
		if got := f.Finalized(c); got != newest {
			t.Errorf("level %d after it was finalised", got)
		}
		brokertest.WantValues(t, f.ReadAll("orders", 0, n), brokertest.Numbers(0, n))
	})
}
