package brokers_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
)

// wantKept requests a reassignment of orders-0 to fewer replicas, and checks that it is refused to protect a
// replica that would be removed.
func (f *flock) wantKept(c *kgo.Client, target ...int32) {
	f.t.Helper()
	var q kadm.AlterPartitionAssignmentsReq
	q.Assign("orders", 0, target)
	answers, err := kadm.NewClient(c).AlterPartitionAssignments(f.t.Context(), q)
	if a := answers["orders"][0]; err != nil || !errors.Is(a.Err, kerr.PolicyViolation) || !strings.Contains(a.ErrMessage, "--without") {
		f.t.Fatalf("the answer is %+v, %v", a, err)
	}
}

func TestLastCopy_FewerReplicasDoNotDropTheOnlyGoodOne(t *testing.T) {
	for _, isLost := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			var good int32
			var corrupt []int32
			f, c, leader := altered(t, 64, func(leader *box, held []int32) []int32 {
				good = int32(leader.id)%3 + 1
				corrupt = slices.DeleteFunc(held, func(id int32) bool { return id == good })
				return corrupt
			})
			defer f.stopAll()
			defer c.Close()
			f.boxes[good-1].kill(1)
			f.awaitISR(c, "orders", 0, 2)
			f.readAll("orders", 0, 5)
			f.readInVain("orders", 5)
			f.wantKept(c, corrupt...)
			want := numbers(0, 20)
			if isLost {
				f.giveUpReplicas(c, leader, corrupt...)
				if text := goOn(t, c, int32(leader.id), "three disks", true); text != "0 offset 5" {
					t.Fatalf("it does not go on: %s", text)
				}
				want = slices.Delete(want, 5, 6)
				<-time.After(time.Minute)
			} else if err := f.boxes[good-1].start(t.Context()); err != nil {
				t.Fatal(err)
			} else {
				<-time.After(time.Minute)
				f.move(kadm.NewClient(c), "orders", corrupt...)
			}
			wantValues(t, f.readAll("orders", 0, len(want)), want)
		})
	}
}

func (f *flock) giveUpReplicas(c *kgo.Client, leader *box, staying ...int32) {
	f.t.Helper()
	if err := ops.ForceRemoveReplicas(context.Background(), c.Broker(int(leader.id)), "orders", 0, staying); err != nil {
		f.t.Fatal(err)
	}
}
