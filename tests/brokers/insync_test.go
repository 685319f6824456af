package brokers_test

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/tests/harness/sizetest"
)

// probeInterval is how often a broker is asked whether it is ready.
var probeInterval = sizetest.Pick(100*time.Millisecond, 10*time.Millisecond)

// TestReady_WaitsForTheReplicas: a broker that comes back is ready when its replicas are in
// sync, so that whoever restarts the next one leaves two copies; at the latest after the time
// that is set. Brokers that found a cluster do not wait for each other.
func TestReady_WaitsForTheReplicas(t *testing.T) {
	for name, c := range map[string]struct {
		wait        string
		least, most time.Duration // until it is ready
		whole       bool          // and then in sync
	}{
		"until they are in sync":   {"600000", 4 * time.Second, time.Minute, true},
		"for as long as it may":    {"3000", 2900 * time.Millisecond, 3500 * time.Millisecond, false},
		"not at all where told so": {"0", 0, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				const records, size = 100, 100_000
				f := newFlock(t, 21, 3, "ready.in.sync.wait.ms", c.wait)
				f.doors = true
				f.startAll()
				defer f.stopAll()
				for _, b := range f.boxes {
					if code, body := f.get(b, "/readyz"); code != 200 {
						t.Errorf("broker %d after the founding: %d %s", b.id, code, body)
					}
				}
				client := f.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
				defer client.Close()
				f.createTopic(client, "orders", 1, 3)
				f.throttle(kadm.NewClient(client), "leader", "orders", 1_000_000)
				back := f.boxes[0]
				if back == f.leader(client, "orders", 0) {
					back = f.boxes[1]
				}
				if err := back.stop(); err != nil {
					t.Fatal(err)
				}
				for range records {
					record := &kgo.Record{Topic: "orders", Value: make([]byte, size)}
					if err := client.ProduceSync(context.Background(), record).FirstErr(); err != nil {
						t.Fatal(err)
					}
				}
				if err := back.start(context.Background()); err != nil {
					t.Fatal(err)
				}
				began := time.Now()
				code, body := f.get(back, "/readyz")
				for ; code != 200; code, body = f.get(back, "/readyz") {
					if !strings.Contains(body, "[-] replicas: 1 of 1 replica here is not in sync yet: orders-0 follows broker") ||
						time.Since(began) > time.Minute {
						t.Fatalf("%v after the start: %s", time.Since(began), body)
					}
					<-time.After(probeInterval)
				}
				if took := time.Since(began); took < c.least || took > c.most+10*time.Millisecond {
					t.Errorf("ready after %v: %s", took, body)
				}
				m, err := metadata(client, "orders")
				if err != nil {
					t.Fatal(err)
				}
				if whole := slices.Contains(m.Topics["orders"].Partitions[0].ISR, int32(back.id)); whole != c.whole {
					t.Errorf("ready, and in sync %v", whole)
				}
				if warned := strings.Contains(body, "[!] replicas: 1 of 1"); warned != (c.wait == "3000") {
					t.Errorf("ready: %s", body)
				}
				if c.wait == "3000" && !strings.Contains(body, "B left to copy") {
					t.Errorf("the warning does not say how much is left: %s", body)
				}
				f.throttle(kadm.NewClient(client), "leader", "orders", 100<<20)
				f.awaitISR(client, "orders", 0, 3)
				<-time.After(2 * time.Second)
				if _, body := f.get(back, "/readyz"); strings.Contains(body, "replicas:") {
					t.Errorf("in sync: %s", body)
				}
			})
		})
	}
}

// TestReady_SaysThatNobodyReachesIt: the address that a broker gives to others leads nowhere,
// as the name of a pod does until it is ready. It names the address, and goes on once it leads
// somewhere.
func TestReady_SaysThatNobodyReachesIt(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newFlock(t, 22, 3)
		f.doors = true
		f.startAll()
		defer f.stopAll()
		back := f.boxes[2]
		if err := back.stop(); err != nil {
			t.Fatal(err)
		}
		back.gate = "later:9092"
		hosts := []string{"broker1", "broker2"}
		for _, from := range hosts {
			f.world.Network.Refuse(from, back.host, true)
		}
		started := make(chan error, 1)
		go func() { started <- back.start(context.Background()) }()
		<-time.After(20 * time.Second)
		if code, body := f.get(back, "/readyz"); code != 503 || !strings.Contains(body, "other brokers cannot reach this one at later:9092") {
			t.Errorf("nobody reaches it: %d %s", code, body)
		}
		for _, from := range hosts {
			f.world.Network.Refuse(from, back.host, false)
		}
		if err := <-started; err != nil {
			t.Fatal(err)
		}
		<-time.After(2 * time.Second) // a probe of each end
		if code, body := f.get(back, "/readyz"); code != 200 {
			t.Errorf("it is reached: %d %s", code, body)
		}
	})
}

// TestReady_WaitsForAReplicaThatIsMadeAnew: a log that does not open is copied from its leader.
// Until that is done there are only two copies, and the next broker had better not be stopped.
func TestReady_WaitsForAReplicaThatIsMadeAnew(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const records, size = 100, 100_000
		f := newFlock(t, 23, 3, "ready.in.sync.wait.ms", "600000")
		f.doors = true
		f.startAll()
		defer f.stopAll()
		client := f.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
		defer client.Close()
		f.createTopic(client, "orders", 1, 3)
		for range records {
			record := &kgo.Record{Topic: "orders", Value: make([]byte, size)}
			if err := client.ProduceSync(context.Background(), record).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		f.awaitISR(client, "orders", 0, 3)
		f.throttle(kadm.NewClient(client), "leader", "orders", 1_000_000)
		back := f.boxes[0]
		if back == f.leader(client, "orders", 0) {
			back = f.boxes[1]
		}
		if err := back.stop(); err != nil {
			t.Fatal(err)
		}
		if err := back.ground.Disk.Remove(path.Join(dataDir, "orders-0", fmt.Sprintf("%020d.log", 0))); err != nil {
			t.Fatal(err)
		}
		if err := back.start(context.Background()); err != nil {
			t.Fatal(err)
		}
		for began := time.Now(); ; <-time.After(probeInterval) {
			code, body := f.get(back, "/readyz")
			if code != 200 && time.Since(began) < time.Minute {
				continue
			}
			m, err := metadata(client, "orders")
			if err != nil {
				t.Fatal(err)
			}
			if isr := m.Topics["orders"].Partitions[0].ISR; code != 200 || !slices.Contains(isr, int32(back.id)) {
				t.Errorf("%v after the start broker %d answers %d, and %v are in sync: %s", time.Since(began), back.id, code, isr, body)
			}
			break
		}
	})
}
