package brokers_test

import (
	"testing"
	"time"

	"holdfast/internal/ops"
	"holdfast/internal/ops/resend"
)

// A data directory of feature level 22 must open with a share group record that waits for a delayed redelivery, and
// must remember which dead letter was resent.
func TestLevel22_Opens(t *testing.T) {
	bubble(t, func(t *testing.T) {
		f := newTxnFlock(t, 2, 1)
		unpackKept(t, f.boxes[0].ground.Disk, "testdata/level22/level22.tar.gz")
		f.begin()
		y := shareRigOf(f)
		y.wantFigures("start 2, waiting 2, accepted 1, letters 1")
		plan, err := resend.Prepare(t.Context(), &ops.Conn{Client: y.admin, Clock: y.world.Clock}, resend.Request{Group: "work"})
		if err != nil || plan.Jobs != 0 || plan.SentBefore != 1 {
			t.Fatalf("the plan to send letters back is %+v: %v", plan, err)
		}
		a := y.joinConsumer("a")
		a.gets(10, "3-3x1")
		a.accepts(3, 3)
		<-time.After(50 * time.Minute)
		a.connect()
		a.gets(10, "")
		a.waitsFor("2-2x2")
	})
}
