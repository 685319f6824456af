package partition_test

import (
	"errors"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
)

func TestExpire_TakesOnlyWhatWasDueBeforeTheConfirmation(t *testing.T) {
	c := newCluster(t, "AB", 2)
	a, b := c.nodes[0], c.nodes[1]
	c.elect(a, a, b)
	segment := func() {
		a.produce("x")
		c.catchUp(b)
		c.must(errors.Join(a.Log().Roll(), b.Log().Roll()))
	}
	segment()
	segment()
	keepOne := log.DefaultConfig()
	keepOne.RetentionBytes = a.Log().Size() / 2
	a.Log().SetConfig(keepOne)
	b.Log().SetConfig(keepOne)
	now := kafka.Timestamp(c.clock.Now().UnixMilli())
	done, err := a.Maintain(now)
	if err != nil || done.Due != 1 || a.Log().Start() != 0 {
		t.Fatalf("%+v, %v, and the log starts at %d", done, err, a.Log().Start())
	}
	if _, err := a.Expire(permit.Confirmed{}, done.Due, permit.Released{}); !errors.Is(err, permit.ErrUnconfirmed) || a.Log().Start() != 0 {
		t.Fatalf("without a confirmation: %v, and the log starts at %d", err, a.Log().Start())
	}
	confirmed, err := permit.Confirm(now, 0, 0)
	c.must(err)
	segment() // This segment must not make more expire, because retention.bytes may have been raised meanwhile.
	for n, want := range map[*node]kafka.Offset{a: 1, b: 0} {
		if _, err := n.Expire(confirmed, done.Due, permit.Released{}); err != nil || n.Log().Start() != want {
			t.Errorf("%s: %v, and the log starts at %d, want %d", n.name, err, n.Log().Start(), want)
		}
	}
}
