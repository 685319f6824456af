package broker_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
	"holdfast/internal/replication/broker"
)

// TestGoOn_AsksForEveryCopy: records are given up only where no other replica has them, also
// where a reader has stepped back from corrupt ones a moment ago and nobody has asked for a
// copy yet.
func TestGoOn_AsksForEveryCopy(t *testing.T) {
	inBubble(t, func(r *rig) {
		id := settled(r)
		p := r.partition(id)
		was := content(t, p)
		r.followers.answer(func(_ kafka.BrokerID, _ kafka.TopicIDPartition, at kafka.Offset, _ int) ([]byte, error) {
			for _, b := range was {
				if h, _ := record.ParseHeader(b); h.End() > at {
					return b, nil
				}
			}
			return nil, nil
		})
		if err := r.ground.Disk.FlipBit(r.file(0), 500<<10); err != nil {
			t.Fatal(err)
		}
		rng, err := p.Log().ReadVerified(0, 3, 1<<20, true)
		if err != nil || rng.End != 1 || len(p.Log().Wounds()) != 1 {
			t.Fatalf("%+v, %v: %v is known to be wrong", rng, err, p.Log().Wounds())
		}
		rng.Source.Release()
		burnt := broker.Decision{Reason: "burnt"}
		if what, err := r.GoOn(context.Background(), id, burnt, true); !errors.Is(err, broker.ErrNothingMissing) {
			t.Errorf("it goes on without %s, %v", what, err)
		}
		if now := content(t, p); !slices.EqualFunc(now, was, bytes.Equal) {
			t.Error("records are gone that another replica has")
		}
	})
}
