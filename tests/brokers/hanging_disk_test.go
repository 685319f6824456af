package brokers_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
)

// withDiskFaultRig runs `test` on three brokers with the topic "orders", whose three partitions have ten records
// each.
func withDiskFaultRig(t *testing.T, prepare func(*flock), test func(t *testing.T, f *flock, c *kgo.Client)) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 74, 3)
		f.doors = true
		for _, b := range f.boxes {
			b.said = &journal{}
		}
		if prepare != nil {
			prepare(f)
		}
		f.startAll()
		defer f.stopAll()
		c := f.client()
		defer c.Close()
		f.createTopic(c, "orders", 3, 3)
		f.produceToAll(c, 0, 10)
		<-time.After(3 * time.Second)
		test(t, f, c)
	})
}

func (f *flock) produceToAll(c *kgo.Client, from, to int) (slowest time.Duration) {
	f.t.Helper()
	for p := range int32(3) {
		slowest = max(slowest, f.produce(c, "orders", p, from, to))
	}
	return slowest
}

func (f *flock) wantInAll(c *kgo.Client, inSync, records int) {
	f.t.Helper()
	for p := range int32(3) {
		f.awaitISR(c, "orders", p, inSync)
		wantValues(f.t, f.readAll("orders", p, records), numbers(0, records))
	}
}

// hang blocks all fsyncs and direct writes on the broker's disk for the duration d.
func (b *box) hang(d time.Duration) {
	until := time.Now().Add(d)
	b.diskTakes(func() time.Duration { return time.Until(until) })
}

// diskTakes delays the operations that must reach the disk: fsyncs and direct writes.
func (b *box) diskTakes(delay func() time.Duration) {
	b.ground.Disk.SetLatency(clock.Real{}, func(op vfs.Op, name string, _ int) time.Duration {
		direct := strings.HasSuffix(name, ".journal") || strings.HasSuffix(name, ".probe")
		if op == vfs.OpSync || op == vfs.OpSyncDir || op == vfs.OpWrite && direct {
			return delay()
		}
		return 0
	})
}

func (f *flock) wantPage(b *box, route string, code int, text string) {
	f.t.Helper()
	if got, body := f.get(b, route); got != code || !strings.Contains(body, text) {
		f.t.Errorf("%s of broker %d: %d %.1000s\nwant %d %s", route, b.id, got, body, code, text)
	}
}

func (f *flock) wantNotLogged(text string) {
	f.t.Helper()
	for _, b := range f.boxes {
		if strings.Contains(b.said.String(), text) {
			f.t.Errorf("broker %d says %q:\n%s", b.id, text, b.said)
		}
	}
}

// The disk of each broker hangs in turn, including the controller's. The other brokers must take over without
// waiting for the session timeout.
func TestHangingDisk_OthersTakeOver(t *testing.T) {
	for _, level := range []meta.FeatureLevel{meta.LevelReleased, meta.FeatureLevelMax} {
		prepare := func(f *flock) {
			f.extra = append(f.extra, setting("broker.session.timeout.ms", "18000"))
			for _, b := range f.boxes {
				b.level = level
			}
		}
		for i := range 3 {
			t.Run(fmt.Sprint("level ", level, " broker ", i+1), func(t *testing.T) {
				withDiskFaultRig(t, prepare, func(t *testing.T, f *flock, c *kgo.Client) { outliveHang(t, f, c, f.boxes[i]) })
			})
		}
	}
}

func outliveHang(t *testing.T, f *flock, c *kgo.Client, sick *box) {
	sick.hang(30 * time.Second)
	if waited := f.produceToAll(c, 10, 20); waited > 9*time.Second {
		t.Errorf("a write waited for %v", waited)
	}
	f.wantPage(sick, "/readyz", 503, "the disk hangs: "+dataDir)
	f.wantPage(sick, "/metrics", 200, `holdfast_disk_hanging{dir="`+dataDir+`"} 1`)
	f.wantPage(sick, "/v1/partitions", 503, "its disk hangs")
	<-time.After(5 * time.Second)
	f.wantPage(f.boxes[sick.id%3], "/v1/status", 200, `"disk_hangs":true`)
	direct := f.client(kgo.ClientID("shop"), kgo.SeedBrokers(sick.address()), kgo.RequestRetries(0))
	defer direct.Close()
	if _, err := direct.SeedBrokers()[0].Request(t.Context(), kmsg.NewPtrMetadataRequest()); err == nil {
		t.Error("it gives clients its stale metadata")
	}
	if _, err := direct.SeedBrokers()[0].Request(t.Context(), kmsg.NewPtrApiVersionsRequest()); err == nil {
		t.Error("it greets a client, which then tries no other address")
	}
	<-time.After(30 * time.Second)
	f.wantPage(sick, "/readyz", 200, "ok")
	if _, err := direct.SeedBrokers()[0].Request(t.Context(), kmsg.NewPtrMetadataRequest()); err != nil {
		t.Errorf("it still turns clients away: %v", err)
	}
	f.wantInAll(c, 3, 20)
}

func TestHangingDisk_OfMostVoters(t *testing.T) {
	oneVoter := func(f *flock) { f.boxes[1].role, f.boxes[2].role = "broker", "broker" }
	for name, x := range map[string]struct {
		prepare func(*flock)
		sick    []int
	}{"1 2": {nil, []int{0, 1}}, "2 3": {nil, []int{1, 2}}, "1 3": {nil, []int{0, 2}}, "all": {nil, []int{0, 1, 2}},
		"the only one": {oneVoter, []int{0}}} {
		t.Run(name, func(t *testing.T) {
			withDiskFaultRig(t, x.prepare, func(t *testing.T, f *flock, c *kgo.Client) {
				for _, i := range x.sick {
					f.boxes[i].hang(20 * time.Second)
				}
				<-time.After(15 * time.Second)
				for _, i := range x.sick {
					f.wantPage(f.boxes[i], "/v1/status", 200, `"hangs":true`)
				}
				f.wantNotLogged("clients are disconnected")
				if waited := f.produceToAll(c, 10, 20); waited > 15*time.Second {
					t.Errorf("a write waited for %v", waited)
				}
				f.wantInAll(c, 3, 20)
			})
		})
	}
}

func TestHangingDisk_AShortStallChangesNothing(t *testing.T) {
	withDiskFaultRig(t, nil, func(_ *testing.T, f *flock, c *kgo.Client) {
		for i, b := range f.boxes {
			b.hang(3 * time.Second)
			f.produceToAll(c, 10+i, 11+i)
			<-time.After(10 * time.Second)
		}
		f.wantNotLogged("fenced")
		f.wantNotLogged("demoted")
	})
}

func TestHangingDisk_DoesNotHoldAStopUp(t *testing.T) {
	withDiskFaultRig(t, nil, func(t *testing.T, f *flock, _ *kgo.Client) {
		f.boxes[1].hang(20 * time.Second)
		<-time.After(2 * time.Second)
		if err := f.boxes[1].stop(); err == nil || !strings.Contains(err.Error(), "hangs") {
			t.Errorf("stop: %v", err)
		}
		<-time.After(25 * time.Second)
	})
}

func TestHangingDisk_OneWriteThatWaitsIsNamed(t *testing.T) {
	withDiskFaultRig(t, nil, func(_ *testing.T, f *flock, c *kgo.Client) {
		until := time.Now().Add(15 * time.Second)
		f.boxes[0].ground.Disk.SetLatency(clock.Real{}, func(_ vfs.Op, name string, _ int) time.Duration {
			if strings.HasSuffix(name, ".probe") {
				return time.Until(until)
			}
			return 0
		})
		for n := 10; n < 18; n++ {
			f.produceToAll(c, n, n+1)
			<-time.After(time.Second)
		}
		f.wantPage(f.boxes[0], "/v1/status", 200, "a small write to "+dataDir+" has taken")
		f.wantNotLogged("fenced")
		<-time.After(15 * time.Second)
	})
}
