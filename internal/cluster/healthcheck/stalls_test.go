package healthcheck

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
)

func TestStalls_NameOnlyADiskThatStallsWhileOthersDoNot(t *testing.T) {
	const unknown = -1
	for _, c := range []struct {
		stalls []int
		want   []int
	}{
		{[]int{0, 1, 9}, []int{2}},
		{[]int{0, 0, 4}, nil},
		{[]int{8, 9, 10}, nil},
		{[]int{9}, nil},
		{[]int{unknown, unknown, 9}, nil},
		{[]int{9, 0, 0, 0, 9}, []int{0, 4}},
	} {
		var brokers []Broker
		for id, count := range c.stalls {
			b := Broker{ID: kafka.BrokerID(id)}
			if count != unknown {
				b.RecentStalls = &count
			}
			brokers = append(brokers, b)
		}
		var h Health
		h.stalls(brokers)
		if len(h.Findings) != len(c.want) || !h.IsHealthy() {
			t.Fatalf("with the stalls %v: %v, want warnings of the brokers %v", c.stalls, h.Findings, c.want)
		}
		for i, id := range c.want {
			if text := h.Findings[i].Text; !strings.Contains(text, fmt.Sprintf("broker %d has stalled", id)) {
				t.Errorf("with the stalls %v: %q, want broker %d", c.stalls, text, id)
			}
		}
	}
}
