package partition_test

import (
	"testing"

	"holdfast/internal/protocol/kafka"
)

// A log whose start offset equals its end must have its files deleted without waiting for another record, even if
// the clock was ahead earlier.
func TestMaintain_ErasesALogThatStartsAtItsEnd(t *testing.T) {
	const minute, month = 60_000, 30 * 24 * 3_600_000
	c := newCluster(t, "AB", 2)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a, b)
	a.produce("x")
	c.catchUp(b)
	c.catchUp(b)
	now := kafka.Timestamp(c.clock.Now().UnixMilli())
	for _, n := range c.nodes {
		c.must(n.Log().SetStart(1))
		swept := 0
		for _, at := range []kafka.Timestamp{now + month, now, now + minute} {
			done, err := n.Maintain(at)
			c.must(err)
			swept += done.Swept
		}
		if n.Log().Size() != 0 || swept == 0 {
			t.Errorf("%s has %d bytes, and has removed %d files", n.name, n.Log().Size(), swept)
		}
	}
}
