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
	d.add("x", b, part(0))
	if got := d.m.Conflicts(d.now + wallAhead); len(got) > 0 {
		t.Errorf("after a restart and a timeout: %+v", got)
	}
	start("/c")
	d.want("the earlier producer", d.add("x", b, part(0)), kafka.ErrProducerFenced)
	if got := d.m.Conflicts(d.now + wallAhead); len(got) != 1 || got[0].Fenced.Host != "/b" || got[0].By.Host != "/c" {
		t.Errorf("with two producers: %+v", got)
	}
}
