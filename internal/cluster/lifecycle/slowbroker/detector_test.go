package slowbroker_test

import (
	"testing"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/lifecycle/slowbroker"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

const ms = time.Millisecond

var fast, sick = slowbroker.Report{Disk: ms}, slowbroker.Report{Disk: 200 * ms}

// fixture is a Detector for five brokers, whose commands are applied to the metadata image.
type fixture struct {
	t *testing.T
	slowbroker.Detector
	slowbroker.Input
}

func newFixture(t *testing.T) *fixture {
	c := &fixture{t: t, Input: slowbroker.Input{Image: meta.Empty(), Now: time.Unix(1e9, 0), Limit: 50 * ms, MaxReportAge: time.Second}}
	c.apply(controller.Found(kafka.ClusterID{1}, meta.FeatureLevelMax)...)
	for id := range kafka.BrokerID(5) {
		c.apply(&meta.Broker{ID: id + 1})
	}
	return c
}

func (c *fixture) apply(records ...meta.Record) {
	var err error
	if c.Image, _, err = c.Image.Apply(c.Image.Offset()+1, records); err != nil {
		c.t.Fatal(err)
	}
}

// pass advances time while brokers 1, 2, ... send the given reports each second. It then checks whether broker 1 is
// demoted.
func (c *fixture) pass(seconds int, demoted bool, reports ...slowbroker.Report) {
	c.t.Helper()
	for range seconds {
		c.Now = c.Now.Add(time.Second)
		for i, r := range reports {
			r.At = c.Now
			c.AddReport(kafka.BrokerID(i+1), r)
		}
		c.Tick(c.Input)
		if next := c.Next(c.Input); next != nil {
			records, _, err := controller.Decide(c.Image, controller.Inputs{Now: kafka.Timestamp(c.Now.UnixMilli())}, next)
			if err != nil {
				c.t.Fatal(err)
			}
			c.apply(records...)
		}
	}
	if c.Image.IsDemoted(1) != demoted {
		c.t.Errorf("after %d s of %v: demoted is %v", seconds, reports, c.Image.Demoted())
	}
}

func (c *fixture) wantReason(want slowbroker.Reason) {
	c.t.Helper()
	if found := c.Findings(c.Input); len(found) == 0 != (want == "") || want != "" && found[0].Reason != want {
		c.t.Errorf("found %v, want %q", found, want)
	}
}

func TestJudge_WhoIsSlow(t *testing.T) {
	for _, x := range []struct {
		reports []slowbroker.Report
		demoted bool
		reason  slowbroker.Reason
	}{
		{[]slowbroker.Report{sick, fast, fast}, true, ""},
		{[]slowbroker.Report{{Link: 100 * ms}, fast, fast}, true, ""},
		{[]slowbroker.Report{{Disk: 50 * ms}, fast, fast}, false, ""},
		{[]slowbroker.Report{sick, fast}, false, slowbroker.TooFew},
		{[]slowbroker.Report{sick, fast, {Disk: 20 * ms}}, false, slowbroker.OthersSlow},
		{[]slowbroker.Report{{Disk: 200 * ms, Rate: 51e6}, {Rate: 51e6}, fast}, false, slowbroker.Busy},
		{[]slowbroker.Report{{Disk: 200 * ms, Rate: 11e6}, {Rate: 5e6}, fast}, false, slowbroker.Busy},
		{[]slowbroker.Report{{Disk: 200 * ms, Rate: 11e6}, {Rate: 6e6}, fast}, true, ""},
		{[]slowbroker.Report{sick, {Disk: 100 * ms}, fast, fast, fast}, true, slowbroker.AnotherDemoted},
	} {
		c := newFixture(t)
		c.pass(7, false, x.reports...)
		c.pass(1, x.demoted, x.reports...)
		c.wantReason(x.reason)
	}
}

func TestJudge_Probation(t *testing.T) {
	c := newFixture(t)
	for _, seconds := range []int{60, 120} {
		c.pass(300, false, fast, fast, fast)
		c.pass(8, true, sick, fast, fast)
		c.pass(seconds-1, true, fast, fast, fast)
		c.pass(1, false, fast, fast, fast)
	}
	c.pass(8, true, sick, fast, fast)
	c.pass(500, true, slowbroker.Report{Disk: 30 * ms}, fast, fast)
	c.pass(500, true) // missing reports do not end a demotion
	c.Limit = 0
	c.pass(20, false, sick, fast, fast)
}

func TestJudge_ADistantBrokerReturnsUnlessItHoversAtTheLimit(t *testing.T) {
	c := newFixture(t)
	c.pass(8, true, slowbroker.Report{Link: 75 * ms}, fast, fast)
	for range 5 {
		c.pass(100, true, slowbroker.Report{Link: 46 * ms, Disk: ms}, fast, fast)
		c.pass(10, true, slowbroker.Report{Link: 52 * ms, Disk: ms}, fast, fast)
	}
	c.pass(60, false, slowbroker.Report{Link: 30 * ms, Disk: 5 * ms}, fast, fast)
}

func TestJudge_Obstacles(t *testing.T) {
	c := newFixture(t)
	c.apply(&meta.Demotion{Broker: 1, Rank: meta.PromotedByHand, Since: kafka.Timestamp(c.Now.UnixMilli())})
	c.pass(3599, false, sick, fast, fast)
	c.wantReason(slowbroker.Promoted)
	c.pass(1, true, sick, fast, fast)
}

func TestJudge_ANewControllerKeepsWhoGoes(t *testing.T) {
	c := newFixture(t)
	c.pass(8, true, sick, fast, slowbroker.Report{Leaving: true})
	c.Detector = slowbroker.Detector{}
	if c.pass(1, true, sick, fast); len(c.Image.Demoted().Departing) != 1 {
		t.Error(c.Image.Demoted())
	}
	if c.pass(1, true, sick, fast, fast); len(c.Image.Demoted().Departing) != 0 {
		t.Error(c.Image.Demoted())
	}
}

func TestJudge_APromotionEnds(t *testing.T) {
	c := newFixture(t)
	c.apply(&meta.Demotion{Broker: 1, Rank: meta.PromotedByHand, Since: kafka.Timestamp(c.Now.UnixMilli())})
	if c.pass(3600, false, fast, fast, fast); c.Image.DemotionOf(1).Rank != meta.Regular {
		t.Error(c.Image)
	}
}

func TestJudge_StallsAgainAndAgain(t *testing.T) {
	c := newFixture(t)
	for range 20 {
		c.pass(3, false, sick, fast, fast)
		c.pass(27, false, fast, fast, fast)
	}
	c.pass(60, false, fast, fast, fast)
	for stall := range 40 {
		c.pass(3, stall >= 6, sick, fast, fast)
		c.pass(3, stall >= 6, fast, fast, fast)
	}
}

func TestJudge_OldEvidenceDemotesOnce(t *testing.T) {
	c := newFixture(t)
	c.pass(30, true, sick, fast, fast)
	c.Limit = 0
	c.pass(1, false, fast, fast, fast)
	c.Limit = 50 * ms
	c.pass(20, false, fast, fast, fast)
}
