package broker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/permit"
)

// confirmTimeout limits one attempt to confirm the settings with the controller. It is longer than a controller
// election takes.
const confirmTimeout = 10 * time.Second

// Confirmer decides when retention, compaction and offset expiry may delete data. Each of these tasks first reads
// Now, then calls Confirm with that time, and only then reads the settings that determine what to delete. A
// Confirmer is safe for concurrent use.
type Confirmer struct{ b *Broker }

// Confirmer returns the Confirmer of this broker.
func (b *Broker) Confirmer() Confirmer { return Confirmer{b} }

// Now returns the time against which the age of records and offsets is measured. If Now returns an error, the
// caller must not delete anything by age.
func (c Confirmer) Now() (kafka.Timestamp, error) { return c.b.o.Time.Now() }

// Stamp returns the timestamp to store with data that is written now. The age of that data counts from this
// timestamp.
func (c Confirmer) Stamp() kafka.Timestamp { return c.b.o.Time.Stamp(c.b.o.Env.Clock.Now()) }

// Confirm requests the offset of the newest settings change from the controller, and waits until this broker has
// applied that change. Errors wrap permit.ErrUnconfirmed.
func (c Confirmer) Confirm(ctx context.Context, at kafka.Timestamp) (permit.Confirmed, error) {
	confirmed, _, err := c.confirm(ctx, at)
	return confirmed, err
}

// confirm is like Confirm, and also returns the committed offset of the metadata log.
func (c Confirmer) confirm(ctx context.Context, at kafka.Timestamp) (permit.Confirmed, kafka.Offset, error) {
	offsets, err := c.await(ctx, c.neededToDelete)
	if err != nil {
		return permit.Confirmed{}, 0, fmt.Errorf("%w: %w", permit.ErrUnconfirmed, err)
	}
	confirmed, err := permit.Confirm(at, offsets.Settings, c.b.Applied())
	return confirmed, offsets.Committed, err
}

// AwaitSettings waits like Confirm until this broker has applied the newest settings. It is for deletions that do
// not depend on the time.
func (c Confirmer) AwaitSettings(ctx context.Context) error {
	_, err := c.await(ctx, c.neededToDelete)
	return err
}

// AwaitCommitted waits until this broker has applied all metadata that was committed before the call. A broker with
// a full disk may never get that far.
func (c Confirmer) AwaitCommitted(ctx context.Context) error {
	_, err := c.await(ctx, func(offsets controller.Confirmation) kafka.Offset { return offsets.Committed })
	return err
}

// await requests the committed metadata offsets from the controller. It then waits until this broker has applied
// the newest settings and the offset that the function `needed` selects.
func (c Confirmer) await(ctx context.Context, needed func(controller.Confirmation) kafka.Offset) (controller.Confirmation, error) {
	if c.b.o.Controller == nil {
		return controller.Confirmation{}, errors.New("there is no controller")
	}
	ctx, cancel := clock.Within(ctx, c.b.o.Env.Clock, confirmTimeout)
	defer cancel()
	reply, err := c.b.o.Controller.Submit(ctx, controller.Confirm())
	if err != nil {
		return controller.Confirmation{}, fmt.Errorf("no controller answers, and `holdfast cluster controllers` says why: %w", err)
	}
	offsets := reply.Confirmation()
	offset := max(offsets.Settings, needed(offsets))
	if err := c.b.AwaitApplied(ctx, offset); err != nil {
		return offsets, fmt.Errorf("broker %d lacks the newest metadata, so look at its disk and its links (it is at offset %d of %d): %w",
			c.b.o.Self, c.b.Applied(), offset, err)
	}
	return offsets, nil
}

// neededToDelete returns the metadata offset that this broker must have applied before it deletes data. That is
// usually the committed offset, because deleting a topic pauses its retention without changing a setting.
//
// The offset of the newest settings change is enough when the disk is full. A full
// disk may be unable to store more metadata, and deleted topics are not protected on a full disk anyway.
func (c Confirmer) neededToDelete(offsets controller.Confirmation) kafka.Offset {
	if c.b.o.Dir.Full() {
		return offsets.Settings
	}
	return offsets.Committed
}
