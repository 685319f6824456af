package cli_test

import (
	"strings"
	"testing"
)

func TestLoad_InCommandsAndWithContinuousBalancing(t *testing.T) {
	t.Parallel()
	const note = "continuous balancing is on, and may undo"
	p := startFilled(t, 3)
	p.run("cluster info").want(t, 0, "IN", "OUT", "DISK", "B/s")
	p.run("topic list -O wide").want(t, 0, "IN", "OUT", "B/s")
	p.run("cluster moves").want(t, 0, "The traffic is not known", "Continuous balancing is off")
	p.run("cluster config set balance.continuous.enable=true --broker 1").want(t, 1, "applies to the whole cluster")
	const move = "topic move orders --to 3,2,1 --dry-run"
	if r := p.run(move).want(t, 0); strings.Contains(r.err, note) {
		t.Errorf("with continuous balancing off: %s", r.err)
	}

	p.run("cluster config set balance.continuous.enable=true balance.continuous.window.ms=12000").want(t, 0)
	p.settle()
	p.awaitSays("cluster moves", "almost no traffic")
	p.awaitSays("cluster moves -O wide", "observe: ")
	p.run(move).want(t, 0, note, "holdfast topic alter orders --set balance.continuous.exclude=true")
	p.run("topic elect orders --leader 2 --dry-run").want(t, 0, note)

	p.run("topic alter orders --set balance.continuous.exclude=true").want(t, 0)
	p.settle()
	if r := p.run(move).want(t, 0); strings.Contains(r.err, note) {
		t.Errorf("for an excluded topic: %s", r.err)
	}
}
