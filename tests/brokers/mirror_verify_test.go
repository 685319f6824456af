package brokers_test

import (
	"testing"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
)

// A new leader does not know its high watermark yet. If its digests cover fewer offsets than requested, the reply
// must say so.
func TestMirror_DigestsSayWhereTheLeaderHasLess(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := slowSites(t, "")
		s.topic("orders", 1)
		s.write("orders", 0, 5)
		s.mirror("orders")
		s.awaitEnd("orders", 5)
		for to, want := range map[kafka.Offset]bool{5: false, 6: true} {
			here := s.call(mirrorcall.Call{Kind: mirrorcall.Compare, Topics: []string{"orders"}, From: 5, To: to}).Here
			if here.Short != want {
				t.Errorf("of 5 offsets, the digests below %d are %+v", to, here)
			}
		}
	})
}
