package txn

import (
	"testing"
	"time"
)

func TestProblemSummary_CountsTheAgeAcrossCoordinators(t *testing.T) {
	d := newFixture(t)
	for _, id := range []string{"a", "b", "decided"} {
		p := d.start(id)
		d.must(d.verify(id, p, true, part(0)))
		if id == "decided" {
			d.must(second(d.end(5, id, p, true)))
		}
	}
	listed := func(most int) int {
		isLong := func(age, timeout time.Duration) bool { return age > timeout }
		return len(d.at().ProblemSummary(&ProblemFilter{IsLong: isLong, Long: most}).Unfinished)
	}
	d.pass(minute * 3 / 4)
	if n := listed(9); n != 0 {
		t.Errorf("%d are listed within their timeout", n)
	}
	d.load()
	d.pass(minute * 3 / 4)
	if all, one := listed(9), listed(1); all != 2 || one != 1 {
		t.Errorf("after a change of coordinator, %d are listed, and %d with a limit of one", all, one)
	}
}
