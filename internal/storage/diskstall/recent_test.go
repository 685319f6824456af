package diskstall

import (
	"testing"
	"time"
)

func TestStalls_CountsSeparateStallsUntilTheDiskRecovers(t *testing.T) {
	var s Stalls
	var total int64
	pass := func(d time.Duration) (count int) {
		for range d / Tick {
			count = s.Observe(total)
		}
		return count
	}
	for range 3 {
		total++
		pass(Stall)
	}
	if got := pass(6 * time.Second); got != 1 {
		t.Errorf("three slow fsyncs in a row count as %d stalls, want 1", got)
	}
	count := 0
	for range 100 {
		total++
		count = pass(6 * time.Second)
	}
	if want := int(Window / (6 * time.Second)); count != want {
		t.Errorf("with a stall every 6 s, the count is %d, want %d", count, want)
	}
	if got := pass(calmAfter); got != 0 {
		t.Errorf("after the stalls have ended, the count is %d, want 0", got)
	}
}
