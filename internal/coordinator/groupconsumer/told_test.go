package groupconsumer

import "testing"

// A member that still acknowledges an older assignment may report just what its newest one is. It has to hear of that one:
// otherwise it takes up the one in between, whose partitions go to others.
func TestHeartbeat_TellsANewAssignmentThatEqualsTheReport(t *testing.T) {
	twin := newSlowMember(t)
	a := &slowMember{t: t, c: newShard(topics{"t": 2})}
	for len(a.told) < 2 {
		a.reports(nil)
	}
	a.c.enter(t, joining("b", "t"))
	a.c.pass(1000)
	q := beating("a", a.epoch)
	q.Topics = listed(twin.told)
	if p, _, no := a.c.heartbeat(q); no != nil || p.Assignment == nil || len(assignmentOf(p)) != 1 {
		t.Fatalf("the answer is %+v, %v; want an assignment of one partition", p, no)
	}
}
