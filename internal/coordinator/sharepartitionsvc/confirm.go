package sharepartitionsvc

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/plant"
	"holdfast/internal/protocol/kafka"
)

// Faults are bugs that can be injected in test builds, to prove that the tests detect them. The zero value injects
// none.
type Faults struct {
	plant.None[bool]
	// Unconfirmed lets a leader skip or drop records based on group settings that no controller has confirmed.
	Unconfirmed bool
	// AnyCrashCounts lets an unacknowledged last delivery attempt count even if the consumer held other records
	// too.
	AnyCrashCounts bool
	// PausesForgotten makes a leader end all retry backoffs when it loads a share-partition.
	PausesForgotten bool
}

// pendingDecision is an irreversible step that waits until a controller has confirmed that this broker's group
// settings are current. Such a step starts a share-partition after existing records, drops records, or omits their
// content from dead letters. The wait is needed because a settings change is acknowledged before every broker has
// received it.
type pendingDecision struct {
	leader *leaderState
	retry  *retryState // retry stays busy while the decision waits, and records why a confirmation failed.
	apply  func(now kafka.Timestamp)
}

// codeUnconfirmed is the error code in a retryState whose decision waits because no controller has confirmed the
// group's settings.
const codeUnconfirmed = kafka.ErrNotController

// confirmRetryDelay is the delay before a failed confirmation of the settings is retried.
const confirmRetryDelay = 200 * time.Millisecond

func (d *Dispatcher) confirms() bool {
	return d.o.Confirm != nil && !d.o.Faults.Plants(d.o.Faults.Unconfirmed)
}

// whenConfirmed calls `decide` with Dispatcher.mu held, once every setting that was committed before this call is
// in effect on this broker.
func (t *leaderState) whenConfirmed(c *retryState, decide func(now kafka.Timestamp)) {
	d := t.owner.d
	if !d.confirms() {
		decide(d.now())
		return
	}
	d.decisions = append(d.decisions, pendingDecision{t, c, decide})
	clock.Signal(d.decisionAdded)
}

// runConfirmations has a controller confirm that this broker's settings are current, one request at a time. Each
// confirmation releases all decisions that were already waiting when it was requested.
func (d *Dispatcher) runConfirmations(ctx context.Context) {
	for ctx.Err() == nil {
		decisions := d.takeDecisions()
		if len(decisions) == 0 {
			clock.Wait(ctx, d.o.Clock, idleWake, d.decisionAdded)
			continue
		}
		asked := d.now()
		if err := d.o.Confirm(ctx); err != nil {
			d.postpone(decisions, err)
			clock.Wait(ctx, d.o.Clock, confirmRetryDelay, nil)
			continue
		}
		d.decide(decisions, asked)
	}
}

func (d *Dispatcher) takeDecisions() []pendingDecision {
	d.mu.Lock()
	defer d.unlock()
	decisions := d.decisions
	d.decisions = nil
	return slices.DeleteFunc(decisions, func(x pendingDecision) bool { return !x.leader.isCurrent() })
}

func (d *Dispatcher) decide(decisions []pendingDecision, asked kafka.Timestamp) {
	d.mu.Lock()
	defer d.unlock()
	d.confirmedAt = asked
	for _, x := range decisions {
		if x.leader.isCurrent() {
			x.apply(d.now())
			x.leader.owner.notifyChanged()
		}
	}
}

func (d *Dispatcher) postpone(decisions []pendingDecision, err error) {
	d.mu.Lock()
	defer d.unlock()
	d.decisions = append(d.decisions, decisions...)
	for _, x := range decisions {
		if x.leader.isCurrent() {
			x.retry.failed(d.now(), codeUnconfirmed, "the group's settings cannot be confirmed: "+err.Error())
			x.retry.busy = true
			x.leader.owner.advance()
		}
	}
}
