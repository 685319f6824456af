package mirrors

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/protocol/kafka"
)

func TestPlan_ShowsEveryRangeAndLoweredOffset(t *testing.T) {
	plan := cutover.PromotionPlan{Topics: []cutover.PromotedTopic{{Topic: "orders"}},
		Limited: []mirrorcall.Note{{Group: "billing", Topic: "orders", Error: mirrorsource.Error{Text: "it is lowered"}}}}
	want := []string{"group billing, orders-0: it is lowered"}
	for i := range kafka.Offset(150) {
		plan.Losses = append(plan.Losses, mirrorcall.Loss{Topic: "orders", Cause: mirrorcall.Unchecked, From: 10 * i, To: 10*i + 5})
		want = append(want, fmt.Sprintf(" %d to %d ", 10*i, 10*i+4))
	}
	for _, force := range []bool{false, true} {
		var p page
		(&promoteRun{promotion: cutover.Promotion{Force: force}}).writePlan(&p, plan, false)
		for _, text := range want {
			if !strings.Contains(p.String(), text) {
				t.Fatalf("with force %t it lacks %q:\n%s", force, text, p.String())
			}
		}
	}
}

// At Kafka, a group that has finished every job can still have its start offset below them.
func TestPlan_SaysHowToAdvanceTheStartOffsetOfADrainedQueue(t *testing.T) {
	for r, want := range map[*mirrorsource.Redelivery]bool{{Finished: 10}: true, {Unfinished: 10}: false} {
		var p page
		(&promoteRun{}).writePlan(&p, cutover.PromotionPlan{Redeliveries: []mirrorsource.Redelivery{*r}}, false)
		if strings.Contains(p.String(), "even at a lag of 0") != want {
			t.Errorf("%+v: want the advice: %t, got:\n%s", *r, want, p.String())
		}
	}
}

func TestPlan_SaysWhatAnOlderSourceCannotReport(t *testing.T) {
	for _, isOlder := range []bool{false, true} {
		var p page
		(&promoteRun{}).writePlan(&p, cutover.PromotionPlan{NoImpliedOffsets: isOlder}, false)
		if strings.Contains(p.String(), "Upgrade the source first, or run `holdfast group seek") != isOlder {
			t.Errorf("want the advice: %t, got:\n%s", isOlder, p.String())
		}
	}
}
