package groupconsumer

import "testing"

// A member that is acknowledging an older assignment may report partitions equal to its newest assignment. The
// coordinator must still send the newest one. Otherwise the member would apply the assignment in between, whose
// partitions go to other members.
func TestHeartbeat_TellsANewAssignmentThatEqualsTheReport(t *testing.T) {
	reference := newSlowMember(t)
	a := &slowMember{t: t, c: newShard(topics{"t": 2})}
	for len(a.told) < 2 {
		a.reports(nil)
	}
	a.c.enter(t, joining("b", "t"))
	a.c.pass(1000)
	q := beating("a", a.epoch)
	q.Topics = listed(reference.told)
	if p, _, no := a.c.heartbeat(q); no != nil || p.Assignment == nil || len(assignmentOf(p)) != 1 {
		t.Fatalf("the answer is %+v, %v; want an assignment of one partition", p, no)
	}
}
