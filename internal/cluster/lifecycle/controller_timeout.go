package lifecycle

import (
	"context"

	"holdfast/internal/protocol/kafka"
)

// whileLeading returns a context that limits a request to the controller `leader`. The context is canceled when a
// periodic check, once per HeartbeatTimeout, finds that `leader` has stopped being the known controller, or that
// half a session timeout has passed. A distant controller thus has time to reply, while a frozen controller is not
// waited for after it has been replaced.
func (l *Lifecycle) whileLeading(ctx context.Context, leader kafka.BrokerID) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	now := l.o.Env.Clock
	began := now.Now()
	var check func()
	check = func() {
		switch {
		case ctx.Err() != nil:
		case l.o.Quorum.Leader() == leader && now.Since(began) < l.o.Settings().SessionTimeout/2:
			now.AfterFunc(l.patience(), check)
		default:
			cancel()
		}
	}
	first := now.AfterFunc(l.patience(), check)
	return ctx, func() {
		first.Stop()
		cancel()
	}
}
