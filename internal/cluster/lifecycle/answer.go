package lifecycle

import (
	"context"

	"holdfast/internal/protocol/kafka"
)

// whileLeading bounds a question to the controller. The context ends when a whole Patience has passed and another node is known to
// lead, and after half a session in any case: a distant controller is waited for, and a frozen one only until it has a successor.
func (l *Lifecycle) whileLeading(ctx context.Context, leader kafka.BrokerID) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	now := l.o.Env.Clock
	began := now.Now()
	var look func()
	look = func() {
		switch {
		case ctx.Err() != nil:
		case l.o.Quorum.Leader() == leader && now.Since(began) < l.o.Settings().SessionTimeout/2:
			now.AfterFunc(l.patience(), look)
		default:
			cancel()
		}
	}
	first := now.AfterFunc(l.patience(), look)
	return ctx, func() {
		first.Stop()
		cancel()
	}
}
