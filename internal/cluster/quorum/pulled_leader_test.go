package quorum

import (
	"encoding/binary"
	"testing"

	"holdfast/internal/platform/env"
	"holdfast/internal/protocol/kafka"
)

// An observer got its last entries from a voter that knew no leader. It must learn the leader from later pulls that
// have no new entries.
func TestPull_AnObserverLearnsTheLeaderWithoutNewEntries(t *testing.T) {
	s, g := newSource(t), env.NewTest(1)
	must(t, g.FS.MkdirAll("data"), g.FS.SyncDir("."))
	c, err := openCore(joinerOptions(g))
	must(t, err)
	pull := func(leader kafka.BrokerID) {
		from := c.image.Offset() + 1
		answer := s.pulled(t, from, PullBytesMax)
		if answer.Snapshot == nil {
			binary.BigEndian.PutUint32(answer.Entries[9:], uint32(leader))
		}
		must(t, c.takePulled(from, answer), c.settle())
	}
	for c.image.Offset() < s.image.Offset() {
		pull(kafka.NoBroker)
	}
	pull(3)
	pull(3)
	if got := c.leaderNode(); got != 3 {
		t.Errorf("it takes %d for the leader, want 3", got)
	}
}
