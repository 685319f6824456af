package brokers_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/config"
)

// oneGoodCopy has record 5 of orders-0 rotten on two brokers, which nobody knows yet.
func oneGoodCopy(t *testing.T) (f *flock, c *kgo.Client, good *box, rotten []int32) {
	var id int32
	f, c, _ = altered(t, 65, func(leader *box, held []int32) []int32 {
		id = int32(leader.id)%3 + 1
		rotten = slices.DeleteFunc(held, func(other int32) bool { return other == id })
		return rotten
	})
	return f, c, f.boxes[id-1], rotten
}

func (b *box) hasOrders() bool { return len(b.files("orders-0", ".log")) > 0 }

func (b *box) wantSpare(t *testing.T, words string) {
	t.Helper()
	if reason := b.check("removed replicas").Reason; !b.hasOrders() || !strings.Contains(reason, words) {
		t.Fatalf("broker %d has its copy: %v; health says %q", b.id, b.hasOrders(), reason)
	}
}

func TestSpare_TheOnlyGoodCopyStaysAndRepairsTheOthers(t *testing.T) {
	courses := map[string]func(good *box, remove, start func()){
		"running":        func(_ *box, remove, _ func()) { remove() },
		"stopped before": func(good *box, remove, start func()) { _ = good.stop(); remove(); start() },
		"killed before":  func(good *box, remove, start func()) { good.kill(1); remove(); start() },
		"cut afterwards": func(good *box, remove, start func()) { remove(); good.powerCut(1); start() },
	}
	for name, course := range courses {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				f, c, good, rotten := oneGoodCopy(t)
				defer f.stopAll()
				defer c.Close()
				course(good, func() {
					<-time.After(20 * time.Second)
					f.move(kadm.NewClient(c), "orders", rotten...)
					<-time.After(10 * time.Second)
				}, func() {
					if err := good.start(t.Context()); err != nil {
						t.Fatal(err)
					}
				})
				f.produce(c, "orders", 0, 20, 25)
				<-time.After(5 * time.Minute)
				good.wantSpare(t, fmt.Sprintf("holdfast topic move orders -p 0 --to %d,%d,%d", rotten[0], rotten[1], good.id))
				f.move(kadm.NewClient(c), "orders", append(rotten, int32(good.id))...)
				f.awaitISR(c, "orders", 0, 3)
				<-time.After(time.Minute)
				wantValues(t, f.readAll("orders", 0, 25), numbers(0, 25))
				f.move(kadm.NewClient(c), "orders", rotten...)
				<-time.After(time.Minute)
				if reason := good.check("removed replicas").Reason + good.check("directories").Reason; good.hasOrders() || reason != "" {
					t.Errorf("after the repair the copy stays: %v; health says %q", good.hasOrders(), reason)
				}
				wantValues(t, f.readAll("orders", 0, 25), numbers(0, 25))
			})
		})
	}
}

func TestSpare_GoesWhenEachRecordIsSoundOnSomeReplica(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f, c, leader := altered(t, 66, func(leader *box, _ []int32) []int32 { return []int32{int32(leader.id)} })
		defer f.stopAll()
		defer c.Close()
		going, staying := f.boxes[leader.id%3], f.boxes[(leader.id+1)%3]
		f.move(kadm.NewClient(c), "orders", int32(leader.id), int32(staying.id))
		<-time.After(10 * time.Second)
		if going.hasOrders() {
			t.Errorf("the copy stays: %q", going.check("removed replicas").Reason)
		}
	})
}

func (f *flock) keepNoDeletedTopics(c *kgo.Client) {
	f.t.Helper()
	change := []kadm.AlterConfig{{Name: config.DeletedKeptForKey, Value: new("0")}}
	if answers, err := kadm.NewClient(c).AlterBrokerConfigs(f.t.Context(), change); err != nil || answers[0].Err != nil {
		f.t.Fatal(answers, err)
	}
}

func TestSpare_GoesWithItsTopic(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f, c, good, rotten := oneGoodCopy(t)
		defer f.stopAll()
		defer c.Close()
		f.move(kadm.NewClient(c), "orders", rotten...)
		<-time.After(time.Minute)
		good.wantSpare(t, "orders-0")
		f.keepNoDeletedTopics(c)
		if _, err := kadm.NewClient(c).DeleteTopic(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		<-time.After(2 * time.Minute)
		if reason := good.check("removed replicas").Reason; good.hasOrders() || reason != "" {
			t.Errorf("the copy stays: %v; health says %q", good.hasOrders(), reason)
		}
	})
}
