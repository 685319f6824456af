package txn

import (
	"testing"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
)

func TestConflicts_NameBothHosts(t *testing.T) {
	d := newFixture(t)
	start := func(host string) Producer {
		p, code := d.ask(5, func(m *Machine, id effect.CallID, from Client) Effects {
			from.Host = host
			return m.InitProducerID(d.now, id, from, initOf("x", noProducer, minute))
		})
		d.must(code)
		return p
	}
	start("/a")
	b := start("/b")
	d.must(d.add("x", b, part(0)))
	d.pass(2 * minute)
	d.deliver()
	d.want("the producer that timed out", d.add("x", b, part(0)), kafka.ErrProducerFenced)
	if got := d.m.Conflicts(d.now + wallAhead); len(got) > 0 {
		t.Errorf("after a restart and a timeout: %+v", got)
	}
	start("/c")
	d.want("the earlier producer", d.add("x", b, part(0)), kafka.ErrProducerFenced)
	if got := d.m.Conflicts(d.now + wallAhead); len(got) != 1 || got[0].Fenced.Host != "/b" || got[0].By.Host != "/c" {
		t.Errorf("with two producers: %+v", got)
	}
}

func TestConflicts_AJobMayAlternateBetweenHosts(t *testing.T) {
	for commits, want := range map[bool]int{true: 0, false: 1} {
		d := newFixture(t)
		for _, host := range []string{"/a", "/b", "/a", "/b"} {
			start := func(m *Machine, id effect.CallID, from Client) Effects {
				from.Host = host
				return m.InitProducerID(d.now, id, from, initOf("x", noProducer, minute))
			}
			p, code := d.ask(5, start)
			if code == parked {
				d.deliver()
				p, code = outcomeOf(d.replies[d.calls].Response)
			}
			d.must(code)
			d.must(d.add("x", p, part(0)))
			if commits {
				_, code = d.end(3, "x", p, true)
				d.must(code)
				d.deliver()
			}
		}
		if got := d.m.Conflicts(d.now + wallAhead); len(got) != want {
			t.Errorf("commits=%v: %+v", commits, got)
		}
	}
}
