package brokers_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/sizetest"
)

// move gives a stopped broker the addresses of another machine.
func (b *box) move(host string) {
	b.host = host
	b.ground.Net = b.f.world.Network.Host(host)
}

// TestAddresses_ComeBackElsewhere: brokers that have new addresses are one cluster again as
// soon as each is told where they are now, whichever of them moved, and whether the others
// were restarted too.
func TestAddresses_ComeBackElsewhere(t *testing.T) {
	for i, x := range []struct {
		name  string
		hosts []string // by broker; "": where it was
		runs  int      // a broker that is not restarted, and is not told; 0: none
	}{
		{"all new", []string{"x", "y", "z"}, 0},
		{"swapped", []string{"broker2", "broker3", "broker1"}, 0},
		{"one new", []string{"", "", "z"}, 0},
		{"two new", []string{"", "y", "z"}, 0},
		{"one new beside two that run", []string{"", "", "z"}, 1},
		{"two swapped beside one that runs", []string{"", "broker3", "broker2"}, 1},
		{"two new beside one that runs", []string{"", "y", "z"}, 1},
	} {
		for _, killed := range sizetest.Pick([]bool{i%2 == 0}, []bool{false, true}) {
			t.Run(fmt.Sprintf("%s, killed %v", x.name, killed), func(t *testing.T) {
				bubble(t, func(t *testing.T) {
					f := newFlock(t, uint64(900+i*20), 3)
					f.startAll()
					defer f.stopAll()
					c := f.client()
					f.createTopic(c, "orders", 1, 3)
					f.produce(c, "orders", 0, 0, 10)
					c.Close()
					for n, b := range f.boxes {
						if x.runs == 0 || x.hosts[n] != "" {
							if killed {
								b.kill(uint64(i*20 + n))
							} else if err := b.stop(); err != nil {
								t.Fatal(err)
							}
						}
					}
					for n, b := range f.boxes {
						if x.hosts[n] != "" {
							b.move(x.hosts[n])
						}
					}
					began := time.Now()
					ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
					defer cancel()
					f.startWithin(ctx)
					t.Logf("started after %v", time.Since(began))
					c = f.client()
					defer c.Close()
					f.awaitISR(c, "orders", 0, 3)
					t.Logf("whole after %v", time.Since(began))
					if took := time.Since(began); took > 5*time.Second {
						t.Errorf("whole after %v", took)
					}
					f.produce(c, "orders", 0, 10, 20)
					wantValues(t, f.readAll("orders", 0, 20), numbers(0, 20))
				})
			})
		}
	}
}

// startWithin starts every broker that does not run, side by side, while ctx lasts.
func (f *flock) startWithin(ctx context.Context) {
	f.t.Helper()
	errs := make(chan error)
	var started []kafka.BrokerID
	for _, b := range f.boxes {
		if b.node == nil {
			started = append(started, b.id)
			go func() {
				err := b.start(ctx)
				if err != nil {
					err = fmt.Errorf("broker %d: %w", b.id, err)
				}
				errs <- err
			}()
		}
	}
	var failed []error
	for range started {
		if err := <-errs; err != nil {
			failed = append(failed, err)
		}
	}
	if slices.ContainsFunc(failed, func(err error) bool { return err != nil }) {
		f.t.Fatalf("start: %v", failed)
	}
}
