package broker

import (
	"context"
	"fmt"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/permit"
)

// confirmLimit bounds one attempt to confirm. It outlasts an election of the controller.
const confirmLimit = 10 * time.Second

// Confirmer says when retention, compaction and the expiry of offsets may act. Each of them reads Now, then calls
// Confirm with that time, and only then looks at the settings that it deletes by. It is safe for concurrent use.
type Confirmer struct{ b *Broker }

// Confirmer is the one of this broker.
func (b *Broker) Confirmer() Confirmer { return Confirmer{b} }

// Now is the time that age is measured by. With an error nothing may be deleted by it.
func (c Confirmer) Now() (kafka.Timestamp, error) { return c.b.o.Time.Now() }

// Stamp is the time that is stored with what is written now, and that its age will count from.
func (c Confirmer) Stamp() kafka.Timestamp { return c.b.o.Time.Stamp(c.b.o.Env.Clock.Now()) }

// Confirm asks the controller for its newest change of settings, and waits until that is in effect here. Its errors
// wrap permit.ErrUnconfirmed.
func (c Confirmer) Confirm(ctx context.Context, at kafka.Timestamp) (permit.Confirmed, error) {
	confirmed, _, err := c.confirm(ctx, at)
	return confirmed, err
}

// confirm also returns how far the metadata was committed.
func (c Confirmer) confirm(ctx context.Context, at kafka.Timestamp) (permit.Confirmed, kafka.Offset, error) {
	if c.b.o.Controller == nil {
		return permit.Confirmed{}, 0, permit.ErrUnconfirmed
	}
	ctx, cancel := clock.Within(ctx, c.b.o.Env.Clock, confirmLimit)
	defer cancel()
	reply, err := c.b.o.Controller.Submit(ctx, controller.Confirm())
	if err != nil {
		return permit.Confirmed{}, 0, fmt.Errorf("%w: %w", permit.ErrUnconfirmed, err)
	}
	settings := reply.Confirmation().Settings
	if err := c.b.AwaitApplied(ctx, settings); err != nil {
		return permit.Confirmed{}, 0, fmt.Errorf("%w: they changed at metadata offset %d, and this broker is at %d: %w",
			permit.ErrUnconfirmed, settings, c.b.Applied(), err)
	}
	if err := c.awaitHolds(ctx, reply.Confirmation().Committed); err != nil {
		return permit.Confirmed{}, 0, fmt.Errorf("%w: this broker is at metadata offset %d, and a topic may have been deleted since: %w",
			permit.ErrUnconfirmed, c.b.Applied(), err)
	}
	confirmed, err := permit.Confirm(at, settings, c.b.Applied())
	return confirmed, reply.Confirmation().Committed, err
}

// awaitHolds waits for every deletion of a topic that is committed: it pauses retention, though it changes no setting. A
// broker with a full disk does not wait. It may store no more entries, and deleted topics give way to it anyway.
func (c Confirmer) awaitHolds(ctx context.Context, committed kafka.Offset) error {
	c.b.mu.Lock()
	image := c.b.mu.last
	c.b.mu.Unlock()
	if image != nil && image.FeatureLevel() < meta.LevelUndelete || c.b.o.Dir.Full() {
		return nil
	}
	return c.b.AwaitApplied(ctx, committed)
}
