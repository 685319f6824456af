package lifecycle_test

import (
	"context"
	"log/slog"
	"testing"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/lifecycle"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/config"
	"holdfast/internal/protocol/kafka"
)

// older is a quorum whose controller does not know that a broker can say CacheKept.
type older struct {
	view
	asked int
}

func (o *older) Submit(ctx context.Context, c controller.Command) (controller.Reply, error) {
	o.asked++
	if r, ok := c.(controller.RegisterBroker); ok && r.CacheKept {
		return controller.Reply{}, &controller.Error{Code: kafka.ErrInvalidRequest, Message: `decode RegisterBroker: json: unknown field "CacheKept"`}
	}
	return o.view.Submit(ctx, c)
}

// TestRegister_WithAnOlderController: a broker that was killed in the middle of an upgrade
// comes back.
func TestRegister_WithAnOlderController(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newTeam(t, 1)
		defer m.close()
		o := &older{view: view{m, 2}}
		l := lifecycle.New(lifecycle.Options{Env: m.clock, Log: slog.New(slog.DiscardHandler), Quorum: o, Peers: o.view, Settings: config.Default,
			Registration: controller.RegisterBroker{ID: 2, Incarnation: kafka.UUID{2}, Starts: 1, Directories: []kafka.DirectoryID{{2}},
				Endpoints: []meta.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 2}}, PreviousEpoch: -1, Features: meta.FeatureLevelMax, CacheKept: true}})
		if _, err := l.Register(context.Background()); err != nil || o.asked != 2 {
			t.Errorf("asked %d times: %v", o.asked, err)
		}
	})
}
