package mirrors_test

import (
	"context"
	"testing"
	"time"

	"holdfast/internal/ops/cutover"
	"holdfast/tests/harness/brokertest"
	"holdfast/tests/harness/fixture"
)

// The comparison of a promoted topic runs up to the topic's end offset at promotion. It must finish even though the
// source has lost records and no longer reaches that offset.
func TestCutover_AComparisonEndsThoughTheSourceHasBecomeShorter(t *testing.T) {
	brokertest.Bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		b := s.Source.Brokers[0]
		older := b.CopyDisk()
		s.Write("orders", 10, 12)
		s.AwaitEnd("orders", 12)
		s.WantPromoted(fixture.Planned)
		b.Kill(1)
		b.RestoreDisk(older)
		s.Source.StartAll()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		v, err := s.Link().Verify(ctx, cutover.TopicSelector{})
		if err != nil {
			t.Fatal(err)
		}
		if c := v.Partitions[0]; c.Unfinished != nil || c.Records != 10 || c.Differences != 2 || c.First[0].Offset != 10 {
			t.Errorf("%+v", c)
		}
	})
}
