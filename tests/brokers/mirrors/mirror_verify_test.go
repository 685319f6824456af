package mirrors_test

import (
	"testing"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
	"holdfast/tests/harness/brokertest"
)

// A new leader does not know its high watermark yet. If its digests cover fewer offsets than requested, the reply
// must say so.
func TestMirror_DigestsSayWhereTheLeaderHasLess(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := slowSites(t, "")
		s.Topic("orders", 1)
		s.Write("orders", 0, 5)
		s.Mirror("orders")
		s.AwaitEnd("orders", 5)
		for to, want := range map[kafka.Offset]bool{5: false, 6: true} {
			here := s.Call(mirrorcall.Call{Kind: mirrorcall.Compare, Topics: []string{"orders"}, From: 5, To: to}).Here
			if here.Short != want {
				t.Errorf("of 5 offsets, the digests below %d are %+v", to, here)
			}
		}
	})
}
