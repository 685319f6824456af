//go:build rig

package scale_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// quorumLines is a log handler that passes on only the messages about the leadership of the metadata quorum.
type quorumLines struct{ slog.Handler }

func (q quorumLines) Handle(ctx context.Context, r slog.Record) error {
	if !strings.Contains(r.Message, "leading the metadata quorum") && !strings.Contains(r.Message, "role of controller") {
		return nil
	}
	return q.Handler.Handle(ctx, r)
}

func (q quorumLines) WithAttrs(attrs []slog.Attr) slog.Handler {
	return quorumLines{q.Handler.WithAttrs(attrs)}
}

// logDelays logs long scheduling delays of an idle goroutine. The controller's goroutines will have had the same
// delays.
func logDelays(t *testing.T) {
	const every, worth = 100 * time.Millisecond, 500 * time.Millisecond
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for t.Context().Err() == nil {
			began := time.Now()
			<-time.After(every)
			if late := time.Since(began) - every; late > worth {
				t.Logf("from %s on, an idle goroutine has waited %v", began.Format(time.TimeOnly+".000"), late.Round(time.Millisecond))
			}
		}
	}()
	t.Cleanup(func() { <-ended })
}
