package brokers_test

import (
	"context"
	"testing"
	"time"

	"holdfast/internal/ops/cutover"
)

// The comparison of a promoted topic runs up to the topic's end offset at promotion. It must finish even though the
// source has lost records and no longer reaches that offset.
func TestCutover_AComparisonEndsThoughTheSourceHasBecomeShorter(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := startOrders(t, 1)
		b := s.there.boxes[0]
		older := b.copyDisk()
		s.write("orders", 10, 12)
		s.awaitEnd("orders", 12)
		s.wantPromoted(planned)
		b.kill(1)
		b.restore(older)
		s.there.startAll()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		v, err := s.link().Verify(ctx, cutover.TopicSelector{})
		if err != nil {
			t.Fatal(err)
		}
		if c := v.Partitions[0]; c.Unfinished != nil || c.Records != 10 || c.Differences != 2 || c.First[0].Offset != 10 {
			t.Errorf("%+v", c)
		}
	})
}
