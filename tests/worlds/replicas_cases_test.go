package worlds_test

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/follower"
)

// Producer 1 has written offset 0, and producer 2 offset 1. Both are trimmed, and only producer 1 was told its offset.
// Producer 3 has written offset 2, which is still in the log.
func TestCheckDerived_RefusesWrongState(t *testing.T) {
	state := func(id kafka.ProducerID, sequence kafka.Sequence, offset, txnFirst kafka.Offset) producerState {
		return producerState{producerEpoch{id: id}, sequence, offset, txnFirst}
	}
	const none = kafka.NoOffset
	sound := func(host string) derived {
		return derived{host: host, end: 3, stable: 3, batches: []record.Header{{BaseOffset: 2, ProducerID: 3, Count: 1}},
			producers: map[kafka.ProducerID]producerState{1: state(1, 0, 0, none), 2: state(2, 0, 1, none), 3: state(3, 0, 2, none)}}
	}
	writes := []write{{producerEpoch: producerEpoch{id: 1}}}
	if err := checkDerived([]derived{sound("a"), sound("b")}, writes); err != nil {
		t.Fatalf("sound replicas give %v, want no error", err)
	}
	for _, c := range []struct {
		name  string
		spoil func(*derived)
		want  string
	}{
		{"a wrong sequence", func(d *derived) { d.producers[1] = state(1, 1, 0, none) }, "offset 0 was acknowledged"},
		{"a forgotten write", func(d *derived) { delete(d.producers, 1) }, "does not know producer 1"},
		{"a batch that the log lacks", func(d *derived) { d.producers[2] = state(2, 1, 2, none) }, "has no batch of that producer"},
		{"a missed marker", func(d *derived) { d.producers[2] = state(2, 0, 1, 1) }, "has no batch of that producer"},
		{"a missed batch", func(d *derived) { d.producers[3] = state(3, kafka.NoSequence, none, none) }, "but its log says"},
		{"a low LSO", func(d *derived) { d.stable = 2 }, "last stable offset 2"},
		{"a producer of its own", func(d *derived) { d.producers[4] = state(4, 0, 1, none) }, "a does not know producer 4"},
	} {
		b := sound("b")
		c.spoil(&b)
		err := checkDerived([]derived{sound("a"), b}, writes)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s gives %v, want an error with %q", c.name, err, c.want)
		}
	}
}

func TestDivergenceWatch_FindsOnlyDivergence(t *testing.T) {
	var found []error
	handler := slog.NewTextHandler(&strings.Builder{}, nil)
	log := slog.New(divergenceWatch{handler, func(err error) { found = append(found, err) }}).With("node", 1)
	diverged := fmt.Errorf("orders-0: %w", &follower.DivergedError{IsUncompared: true})
	log.Error("a replica is offline", "partition", 0, "error", errors.New("the disk has failed"))
	log.Error("a replica is offline", "partition", 0, "error", diverged)
	if len(found) != 1 || !errors.Is(found[0], diverged) {
		t.Errorf("found %v, want only %v", found, diverged)
	}
}
