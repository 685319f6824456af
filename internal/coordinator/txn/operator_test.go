package txn

import "testing"

// A Flink job commits its checkpoint's transaction after a restart, with the old producer id and epoch.
func TestWasAbortedByOperator_OutlastsTheProducerAndTheCoordinator(t *testing.T) {
	for _, version := range []int{1, 2} {
		d := newFixture(t)
		begin := func(id string) Producer {
			p := d.start(id)
			if version == 1 {
				d.must(d.add(id, p, part(0)))
			} else {
				d.must(d.verify(id, p, true, part(0)))
			}
			return p
		}
		want := func(when, id string, p Producer, want bool) {
			t.Helper()
			if got := d.m.WasAbortedByOperator(id, p); got != want {
				t.Errorf("version %d, %s: %v", version, when, got)
			}
		}
		p, slow := begin("job"), begin("slow")
		want("while it is open", "job", p, false)
		d.must(d.abort("job", nil))
		want("before the markers", "job", p, true)
		d.deliver()
		d.pass(2 * minute)
		d.deliver()
		want("after a timeout", "slow", slow, false)
		want("an unknown id", "nobody", p, false)
		d.load()
		d.deliver()
		next := d.start("job")
		want("at the next coordinator, after a restart of the job", "job", p, true)
		want("the new producer", "job", next, false)
		d.must(d.add("job", next, part(0)))
		want("the next transaction", "job", next, false)
	}
}
