package records

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
)

func TestWaits_AResetIsExplained(t *testing.T) {
	var w waits
	w.note(fmt.Errorf("read: %w", syscall.ECONNRESET))
	if !strings.Contains(w.last, "waits for the rest of its cluster") {
		t.Error(w.last)
	}
}
