package reassignment_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
)

func TestDemoted_GetsOnlyWhatNobodyElseCanTake(t *testing.T) {
	scenario(t, "aaaaa", func(c *cluster) {
		c.place(2, mib, 1, 2, 3)
		c.place(1, mib, 1, 5, 3)
		c.do(controller.DemoteBroker{Broker: 4})
		c.mark(meta.Draining, 3)
		c.expect("[1 2 5] [1 2 5] [1 2 5]")
		c.do(controller.SetBalancing{On: true})
		if plan := c.plan(); len(plan.Moves) > 0 || !strings.Contains(plan.Status().Waits, "broker 4 is demoted") {
			failf("%+v", plan.Status())
		}
		c.do(controller.SetBalancing{})
		c.mark(meta.Draining, 5)
		c.expect("[1 2 4] [1 2 4] [1 2 4]")
	})
}
