package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vfs"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/logtest"
)

// withDiskFaultRig runs `test` on three brokers with the topic "orders", whose three partitions have ten records
// each.
func withDiskFaultRig(t *testing.T, prepare func(*brokertest.Cluster), test func(t *testing.T, f *brokertest.Cluster, c *kgo.Client)) {
	brokertest.Bubble(t, func(t *testing.T) {
		f := brokertest.New(t, brokertest.Options{Brokers: 3, Seed: 74, AdminListeners: true})
		for _, b := range f.Brokers {
			b.Log = &logtest.Buffer{}
		}
		if prepare != nil {
			prepare(f)
		}
		f.StartAll()
		c := f.Client()
		f.CreateTopic(c, "orders", 3, 3)
		produceToAll(f, c, 0, 10)
		<-time.After(3 * time.Second)
		test(t, f, c)
	})
}

func produceToAll(f *brokertest.Cluster, c *kgo.Client, from, to int) (slowest time.Duration) {
	f.T.Helper()
	for p := range int32(3) {
		slowest = max(slowest, f.Produce(c, "orders", p, from, to))
	}
	return slowest
}

func wantInAll(f *brokertest.Cluster, c *kgo.Client, inSync, records int) {
	f.T.Helper()
	for p := range int32(3) {
		f.AwaitISR(c, "orders", p, inSync)
		brokertest.WantValues(f.T, f.ReadAll("orders", p, records), brokertest.Numbers(0, records))
	}
}

func wantNotLogged(f *brokertest.Cluster, text string) {
	f.T.Helper()
	for _, b := range f.Brokers {
		if strings.Contains(b.Log.String(), text) {
			f.T.Errorf("broker %d says %q:\n%s", b.ID, text, b.Log)
		}
	}
}

// The disk of each broker hangs in turn, including the controller's. The other brokers must take over without
// waiting for the session timeout.
func TestHangingDisk_OthersTakeOver(t *testing.T) {
	prepare := func(f *brokertest.Cluster) {
		f.Settings = append(f.Settings, brokertest.Setting("broker.session.timeout.ms", "18000"))
	}
	for i := range 3 {
		t.Run(fmt.Sprint("broker ", i+1), func(t *testing.T) {
			withDiskFaultRig(t, prepare, func(t *testing.T, f *brokertest.Cluster, c *kgo.Client) {
				outliveHang(t, f, c, f.Brokers[i])
			})
		})
	}
}

func outliveHang(t *testing.T, f *brokertest.Cluster, c *kgo.Client, sick *brokertest.Broker) {
	sick.HangDisk(30 * time.Second)
	if waited := produceToAll(f, c, 10, 20); waited > 9*time.Second {
		t.Errorf("a write waited for %v", waited)
	}
	f.WantPage(sick, "/readyz", 503, "the disk hangs: "+brokertest.DataDir)
	f.WantPage(sick, "/metrics", 200, `holdfast_disk_hanging{dir="`+brokertest.DataDir+`"} 1`)
	f.WantPage(sick, "/v1/partitions", 503, "its disk hangs")
	<-time.After(5 * time.Second)
	f.WantPage(f.Brokers[sick.ID%3], "/v1/status", 200, `"disk_hangs":true`)
	direct := f.Client(kgo.ClientID("shop"), kgo.SeedBrokers(sick.Address()), kgo.RequestRetries(0))
	defer direct.Close()
	if _, err := direct.SeedBrokers()[0].Request(t.Context(), kmsg.NewPtrMetadataRequest()); err == nil {
		t.Error("it gives clients its stale metadata")
	}
	if _, err := direct.SeedBrokers()[0].Request(t.Context(), kmsg.NewPtrApiVersionsRequest()); err == nil {
		t.Error("it greets a client, which then tries no other address")
	}
	<-time.After(30 * time.Second)
	f.WantPage(sick, "/readyz", 200, "ok")
	if _, err := direct.SeedBrokers()[0].Request(t.Context(), kmsg.NewPtrMetadataRequest()); err != nil {
		t.Errorf("it still turns clients away: %v", err)
	}
	wantInAll(f, c, 3, 20)
}

func TestHangingDisk_OfMostVoters(t *testing.T) {
	oneVoter := func(f *brokertest.Cluster) { f.Brokers[1].Roles, f.Brokers[2].Roles = "broker", "broker" }
	for name, x := range map[string]struct {
		prepare func(*brokertest.Cluster)
		sick    []int
	}{"1 2": {nil, []int{0, 1}}, "2 3": {nil, []int{1, 2}}, "1 3": {nil, []int{0, 2}}, "all": {nil, []int{0, 1, 2}},
		"the only one": {oneVoter, []int{0}}} {
		t.Run(name, func(t *testing.T) {
			withDiskFaultRig(t, x.prepare, func(t *testing.T, f *brokertest.Cluster, c *kgo.Client) {
				for _, i := range x.sick {
					f.Brokers[i].HangDisk(20 * time.Second)
				}
				<-time.After(15 * time.Second)
				for _, i := range x.sick {
					f.WantPage(f.Brokers[i], "/v1/status", 200, `"hangs":true`)
				}
				wantNotLogged(f, "clients are disconnected")
				if waited := produceToAll(f, c, 10, 20); waited > 15*time.Second {
					t.Errorf("a write waited for %v", waited)
				}
				wantInAll(f, c, 3, 20)
			})
		})
	}
}

func TestHangingDisk_AShortStallChangesNothing(t *testing.T) {
	withDiskFaultRig(t, nil, func(_ *testing.T, f *brokertest.Cluster, c *kgo.Client) {
		for i, b := range f.Brokers {
			b.HangDisk(3 * time.Second)
			produceToAll(f, c, 10+i, 11+i)
			<-time.After(10 * time.Second)
		}
		wantNotLogged(f, "fenced")
		wantNotLogged(f, "demoted")
	})
}

func TestHangingDisk_DoesNotHoldAStopUp(t *testing.T) {
	withDiskFaultRig(t, nil, func(t *testing.T, f *brokertest.Cluster, _ *kgo.Client) {
		f.Brokers[1].HangDisk(20 * time.Second)
		<-time.After(2 * time.Second)
		if err := f.Brokers[1].Stop(); err == nil || !strings.Contains(err.Error(), "hangs") {
			t.Errorf("stop: %v", err)
		}
		<-time.After(25 * time.Second)
	})
}

func TestHangingDisk_OneWriteThatWaitsIsNamed(t *testing.T) {
	withDiskFaultRig(t, nil, func(_ *testing.T, f *brokertest.Cluster, c *kgo.Client) {
		until := time.Now().Add(15 * time.Second)
		f.Brokers[0].Env.Disk.SetLatency(clock.Real{}, func(_ vfs.Op, name string, _ int) time.Duration {
			if strings.HasSuffix(name, ".probe") {
				return time.Until(until)
			}
			return 0
		})
		for n := 10; n < 18; n++ {
			produceToAll(f, c, n, n+1)
			<-time.After(time.Second)
		}
		f.WantPage(f.Brokers[0], "/v1/status", 200, "a small write to "+brokertest.DataDir+" has taken")
		wantNotLogged(f, "fenced")
		<-time.After(15 * time.Second)
	})
}
