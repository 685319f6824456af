package txn

import (
	"testing"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/tests/harness/sizetest"
)

// mutant is a set of hooks that break one coordinator rule in the model. The zero value breaks none.
type mutant struct {
	effects   func(*Effects)
	request   func(*Client, *entry) // called before a client's request
	aborting  func(*entry)          // called before an operator's abort
	replaying func(*Machine)
	replayed  func(*entry)
	loaded    func(*model, *entry)
	reported  func(*entry, Transaction, []Partition) (Transaction, []Partition)
	moment    func(*effect.Moment)
	verifying func(*entry, *Partition)

	numberless    bool // markers do not say which transaction of an epoch they end
	appendsByName bool // the leader looks the topic up by name again after verification
}

// early releases replies of type T without waiting for their records to commit.
func early[T any](e *Effects) {
	for i, r := range e.Replies {
		if _, is := r.Response.(T); is {
			e.Replies[i].After = 0
		}
	}
}

var mutants = map[string]mutant{
	"markers leave before the decision is committed": {effects: func(e *Effects) {
		for i := range e.Actions {
			e.Actions[i].After = 0
		}
	}},
	"EndTxn is answered before the decision is committed":  {effects: early[*wire.EndTxnResponse]},
	"a batch is let in before its partition is committed":  {effects: early[*Admission]},
	"an epoch is given out before its record is committed": {effects: early[*wire.InitProducerIDResponse]},
	"a new instance leaves the open transaction as it is": {request: func(from *Client, e *entry) {
		if from.Version == 5 && e.state == Ongoing && e.txn.Version == 1 {
			e.state, e.partitions = Empty, nil
		}
	}},
	"an exhausted epoch starts again at 0": {request: func(from *Client, e *entry) {
		if id := e.producer.ID; from.Fresh != nil && e.trust == intact {
			from.Fresh = &id
		}
	}},
	"a new coordinator forgets the last answer": {replayed: func(e *entry) { e.last = noLastAction }},
	"the request says the version": {
		request: func(from *Client, e *entry) {
			if from.Version == 4 && e.state == Ongoing && e.txn.Version == 2 {
				e.txn.Version = -2
			}
		},
		effects: func(e *Effects) {
			for i := range e.Actions {
				k := &e.Actions[i].Value
				k.Version = max(k.Version, -k.Version)
			}
		},
	},
	"an EndTxn counts on any connection":        {request: func(from *Client, _ *entry) { from.Connection = 0 }},
	"a new coordinator trusts old connections":  {replaying: func(m *Machine) { m.settings.FirstConnection = 0 }},
	"a marker does not name its transaction":    {numberless: true},
	"a forced recovery is like any other start": {replaying: func(m *Machine) { m.settings.TruncatedAt = 0 }},
	"a timeout goes on by the wall clock": {loaded: func(w *model, e *entry) {
		if e.state == Ongoing && e.trust == intact {
			e.deadline = w.now + e.began + kafka.Timestamp(e.timeout) - w.m.moment.Wall
			w.m.queue.set(e, e.deadline)
		}
	}},
	"a new coordinator sends no markers": {effects: func(e *Effects) {
		if len(e.Actions) > 0 && e.Actions[0].Value.IsResend {
			e.Actions = nil
		}
	}},
	"one marker completes the transaction": {reported: func(_ *entry, t Transaction, _ []Partition) (Transaction, []Partition) {
		return t, []Partition{part(0), part(1)}
	}},
	"a late report counts for the next transaction": {reported: func(e *entry, _ Transaction, p []Partition) (Transaction, []Partition) {
		return e.txn, p
	}},
	"what was open at a forced recovery times out": {replayed: func(e *entry) {
		if e.state == Ongoing {
			e.trust = intact
		}
	}},
	"markers of version 1 are repeated after a forced recovery": {replayed: func(e *entry) {
		if e.state.Ending() && e.trust == inDoubt {
			e.trust = outdated
		}
	}},
	"a producer id outlives a forced recovery": {replayed: func(e *entry) {
		if e.trust == outdated {
			e.trust = intact
		}
	}},
	"a transaction commits although a partition was cut": {request: func(from *Client, _ *entry) { from.Truncated = nil }},
	"a decision needs as much room as any record": {moment: func(m *effect.Moment) {
		if m.Room == effect.ReserveOnly {
			m.Room = effect.NoRoom
		}
	}},
	"a decision does not ask for the reserve":      {effects: func(e *Effects) { e.Reserve = false }},
	"a verified batch goes to the topic of a name": {appendsByName: true},
	"a verification goes by the topic's name": {verifying: func(e *entry, asked *Partition) {
		for _, p := range e.partitions {
			if p.Topic == asked.Topic && p.Index == asked.Index {
				asked.ID = p.ID
			}
		}
	}},
	"an operator aborts what is decided": {aborting: func(e *entry) {
		if e.state == PrepareCommit && e.trust == intact {
			e.state = Ongoing
		}
	}},
}

func TestModel_RefutesMutants(t *testing.T) {
	sizetest.Slow(t)
	for name, broken := range mutants {
		var found violation
		seed := uint64(0)
		for ; seed < 1000 && found == ""; seed++ {
			found = explore(seed, broken, &stats{})
		}
		if found == "" {
			t.Errorf("mutant %q was not refuted", name)
		}
		t.Logf("mutant %q, seed %d: %s", name, seed-1, found)
	}
}
