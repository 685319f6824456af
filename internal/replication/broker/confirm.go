package broker

import (
	"context"
	"errors"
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
	word, err := c.await(ctx, c.neededToDelete)
	if err != nil {
		return permit.Confirmed{}, 0, fmt.Errorf("%w: %w", permit.ErrUnconfirmed, err)
	}
	confirmed, err := permit.Confirm(at, word.Settings, c.b.Applied())
	return confirmed, word.Committed, err
}

// AwaitSettings is Confirm for a deletion that goes by no time.
func (c Confirmer) AwaitSettings(ctx context.Context) error {
	_, err := c.await(ctx, c.neededToDelete)
	return err
}

// AwaitCommitted waits until all metadata that was committed before the call is in effect here. With a full disk that may never be.
func (c Confirmer) AwaitCommitted(ctx context.Context) error {
	_, err := c.await(ctx, func(word controller.Confirmation) kafka.Offset { return word.Committed })
	return err
}

// await asks the controller what is committed, and waits until the part of it that is needed is in effect here.
func (c Confirmer) await(ctx context.Context, needed func(controller.Confirmation) kafka.Offset) (controller.Confirmation, error) {
	if c.b.o.Controller == nil {
		return controller.Confirmation{}, errors.New("there is no controller")
	}
	ctx, cancel := clock.Within(ctx, c.b.o.Env.Clock, confirmLimit)
	defer cancel()
	reply, err := c.b.o.Controller.Submit(ctx, controller.Confirm())
	if err != nil {
		return controller.Confirmation{}, fmt.Errorf("no controller answers, and `holdfast cluster controllers` says why: %w", err)
	}
	word := reply.Confirmation()
	offset := max(word.Settings, needed(word))
	if err := c.b.AwaitApplied(ctx, offset); err != nil {
		return word, fmt.Errorf("broker %d lacks the newest metadata, so look at its disk and its links (it is at offset %d of %d): %w",
			c.b.o.Self, c.b.Applied(), offset, err)
	}
	return word, nil
}

// neededToDelete includes every deletion of a topic that is committed: it pauses retention, though it changes no setting. A
// broker with a full disk needs only the settings. It may store no more entries, and deleted topics give way to it anyway.
func (c Confirmer) neededToDelete(word controller.Confirmation) kafka.Offset {
	c.b.mu.Lock()
	image := c.b.mu.last
	c.b.mu.Unlock()
	if image != nil && image.FeatureLevel() < meta.LevelUndelete || c.b.o.Dir.Full() {
		return word.Settings
	}
	return word.Committed
}
