package dispatch

import (
	"context"
	"slices"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/plant"
	"holdfast/internal/protocol/kafka"
)

// Faults are planted on purpose, in builds made for proving that the tests can fail. The zero value plants none.
type Faults struct {
	plant.None[bool]
	// Unconfirmed lets a leader pass records by whatever settings it has.
	Unconfirmed bool
	// AnyCrashCounts lets a last attempt count although its worker has held other records.
	AnyCrashCounts bool
	// PausesForgotten lets a leader that loads a queue end its pauses.
	PausesForgotten bool
}

// decision passes records for good: it begins a queue behind them, gives them up, or drops their bodies. A change of the group's
// settings is answered before every broker has it, so the decision waits until a controller has confirmed the settings here.
type decision struct {
	term  *term
	chore *chore // stays busy meanwhile, and shows why it waits
	make  func(now kafka.Timestamp)
}

// codeUnconfirmed marks a chore whose decision no controller has answered for.
const codeUnconfirmed = kafka.ErrNotController

// confirmPause lies between an attempt that has failed and the next.
const confirmPause = 200 * time.Millisecond

func (d *Dispatcher) confirms() bool {
	return d.o.Confirm != nil && !d.o.Faults.Plants(d.o.Faults.Unconfirmed)
}

// whenConfirmed calls decide under the lock, once every setting is in effect that was committed before now.
func (t *term) whenConfirmed(c *chore, decide func(now kafka.Timestamp)) {
	d := t.of.d
	if !d.confirms() {
		decide(d.now())
		return
	}
	d.decisions = append(d.decisions, decision{t, c, decide})
	clock.Signal(d.undecided)
}

// runConfirmations asks one question at a time, for all the decisions that were waiting when it was asked.
func (d *Dispatcher) runConfirmations(ctx context.Context) {
	for ctx.Err() == nil {
		decisions := d.takeDecisions()
		if len(decisions) == 0 {
			clock.Wait(ctx, d.o.Clock, idleWake, d.undecided)
			continue
		}
		asked := d.now()
		if err := d.o.Confirm(ctx); err != nil {
			d.postpone(decisions, err)
			clock.Wait(ctx, d.o.Clock, confirmPause, nil)
			continue
		}
		d.decide(decisions, asked)
	}
}

func (d *Dispatcher) takeDecisions() []decision {
	d.mu.Lock()
	defer d.unlock()
	decisions := d.decisions
	d.decisions = nil
	return slices.DeleteFunc(decisions, func(x decision) bool { return !x.term.isCurrent() })
}

func (d *Dispatcher) decide(decisions []decision, asked kafka.Timestamp) {
	d.mu.Lock()
	defer d.unlock()
	d.confirmed = asked
	for _, x := range decisions {
		if x.term.isCurrent() {
			x.make(d.now())
			x.term.of.stir()
		}
	}
}

func (d *Dispatcher) postpone(decisions []decision, err error) {
	d.mu.Lock()
	defer d.unlock()
	d.decisions = append(d.decisions, decisions...)
	for _, x := range decisions {
		if x.term.isCurrent() {
			x.chore.failed(d.now(), codeUnconfirmed, "the group's settings cannot be confirmed: "+err.Error())
			x.chore.busy = true
			x.term.of.settle()
		}
	}
}
