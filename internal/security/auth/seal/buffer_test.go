package seal

import (
	"runtime"
	"testing"
)

// TestConn_OneThatSaysLittleNeedsLittle: a broker has some for each of the others.
func TestConn_OneThatSaysLittleNeedsLittle(t *testing.T) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	all := make([]*Conn, 100)
	for i := range all {
		all[i] = newConn(nil, new(session))
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / uint64(len(all)); each > 16<<10 {
		t.Errorf("a new connection takes %d bytes", each)
	}
}
