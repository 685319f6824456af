package brokers_test

import (
	"testing"
	"time"

	"holdfast/internal/ops"
	"holdfast/internal/ops/resend"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// A data directory of feature level 22 must open with a share group record that waits for a delayed redelivery, and
// must remember which dead letter was resent.
func TestLevel22_Opens(t *testing.T) {
	brokertest.KeepInShort(t)
	brokertest.Bubble(t, func(t *testing.T) {
		f := fixture.NewTxnCluster(t, 2, 1)
		f.Unpack("testdata/level22/level22.tar.gz")
		f.Start()
		y := fixture.ShareClusterOf(f)
		y.WantFigures("start 2, waiting 2, accepted 1, letters 1")
		plan, err := resend.Prepare(t.Context(), &ops.Conn{Client: y.Admin, Clock: y.World.Clock}, resend.Request{Group: "work"})
		if err != nil || plan.Jobs != 0 || plan.SentBefore != 1 {
			t.Fatalf("the plan to send letters back is %+v: %v", plan, err)
		}
		a := y.JoinConsumer("a")
		a.Gets(10, "3-3x1")
		a.Accepts(3, 3)
		<-time.After(50 * time.Minute)
		a.Connect()
		a.Gets(10, "")
		a.WaitsFor("2-2x2")
	})
}
