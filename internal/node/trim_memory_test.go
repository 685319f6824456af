package node

import "testing"

func TestTrimmer_OnceAfterWork(t *testing.T) {
	const mib = 1 << 20
	var x trimmer
	for i, c := range []struct {
		allocated, resident uint64
		due                 bool
	}{
		{100 * mib, 100 * mib, false}, // the broker is busy
		{200 * mib, 120 * mib, false},
		{200 * mib, 120 * mib, true},
		{200 * mib, 60 * mib, false}, // memory was returned to the OS
		{201 * mib, 61 * mib, false},
		{300 * mib, 120 * mib, false},
		{300 * mib, 120 * mib, true},
	} {
		if due := x.isDue(heapUse{c.allocated, c.resident}, 0); due != c.due {
			t.Errorf("look %d: due is %v", i, due)
		} else if due {
			x.minResident = 60 * mib
		}
	}
	if used := (heapUse{300 * mib, 120 * mib}); x.isDue(used, 1) || x.isDue(used, 2) || !x.isDue(used, 2) {
		t.Error("memory is given back just when no client has moved a record")
	}
	if u := readHeapUse(); u.allocated == 0 || u.resident == 0 {
		t.Errorf("the runtime says %+v", u)
	}
}
