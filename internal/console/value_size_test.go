package console

import (
	"strings"
	"testing"

	"holdfast/internal/ops"
)

// A connection is shared with other requests, which may modify it during the estimate.
func TestEstimateSize_DoesNotReadAConnection(t *testing.T) {
	type cached struct {
		conn *ops.Conn
		text string
	}
	long := strings.Repeat("x", 10_000)
	if got := estimateSize(&cached{conn: &ops.Conn{Target: long}, text: long}); got < 10_000 || got > 11_000 {
		t.Errorf("%d bytes, want the 10000 of the text and a little more", got)
	}
}
