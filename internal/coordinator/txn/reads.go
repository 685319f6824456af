package txn

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/pattern"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Description is what an operator sees of a transactional id.
type Description struct {
	TransactionalID string
	Found           bool
	State           State
	Producer        Producer    // as in the batches of a transaction that is open or ending; otherwise the id's present one
	Transaction     Transaction // the newest
	Timeout         time.Duration
	Began           kafka.Timestamp // of the newest transaction, by the wall clock; NoTimestamp if there was none
	Updated         kafka.Timestamp // by the wall clock; while it is ending, the time of the decision
	Partitions      []Partition     // while it is ending, those whose marker is outstanding
	InDoubt         bool
}

// Describe describes one id.
func (m *Machine) Describe(transactionalID string) effect.Read[Description] {
	e := m.entries[transactionalID]
	if e == nil {
		return effect.Read[Description]{After: m.seq, Value: Description{TransactionalID: transactionalID}}
	}
	return effect.Read[Description]{After: e.seq, Value: e.describe()}
}

func (e *entry) describe() Description {
	return Description{
		TransactionalID: e.id, Found: true, State: e.state, Producer: e.shown(), Transaction: e.txn,
		Timeout: time.Duration(e.timeout) * time.Millisecond, Began: e.began, Updated: e.updated,
		Partitions: slices.Clone(e.partitions), InDoubt: e.trust == inDoubt,
	}
}

// shown is the producer that an operator can match with what DescribeProducers says.
func (e *entry) shown() Producer {
	if e.state.idle() {
		return e.producer
	}
	return e.txn.Producer
}

// Wire is d as DescribeTransactions gives it.
func (d Description) Wire() wire.DescribeTransactionsResponseTransactionState {
	out := wire.DescribeTransactionsResponseTransactionState{TransactionalID: d.TransactionalID}
	if !d.Found {
		out.ErrorCode = int16(kafka.ErrTransactionalIDNotFound)
		return out
	}
	out.State, out.StartTimestamp, out.TimeoutMillis = d.State.String(), int64(d.Began), int32(d.Timeout.Milliseconds())
	out.ProducerID, out.ProducerEpoch = int64(d.Producer.ID), int16(d.Producer.Epoch)
	for _, p := range d.Partitions {
		if n := len(out.Topics); n == 0 || out.Topics[n-1].Topic != p.Topic {
			out.Topics = append(out.Topics, wire.DescribeTransactionsResponseTransactionStateTopic{Topic: p.Topic})
		}
		topic := &out.Topics[len(out.Topics)-1]
		topic.Partitions = append(topic.Partitions, int32(p.Index))
	}
	return out
}

// Filter selects ids for List. The zero value selects all.
type Filter struct {
	states    map[State]bool            // nil: all
	producers map[kafka.ProducerID]bool // nil: all
	longer    *kafka.Timestamp          // only transactions that have not completed after that many milliseconds
	pattern   *regexp.Regexp
}

// NewFilter compiles the filters of a ListTransactions. The code is INVALID_REGULAR_EXPRESSION for a pattern that is not
// RE2 or is too large. A pattern must match the whole id.
func NewFilter(q *wire.ListTransactionsRequest) (f Filter, unknownStates []string, code kafka.ErrorCode) {
	if len(q.StateFilters) > 0 {
		f.states = map[State]bool{}
	}
	for _, name := range q.StateFilters {
		if i := slices.Index(stateNames[:], name); i >= 0 {
			f.states[State(i)] = true
		} else {
			unknownStates = append(unknownStates, name)
		}
	}
	if len(q.ProducerIDFilters) > 0 {
		f.producers = map[kafka.ProducerID]bool{}
	}
	for _, id := range q.ProducerIDFilters {
		f.producers[kafka.ProducerID(id)] = true
	}
	if longer := kafka.Timestamp(q.DurationFilterMillis); longer >= 0 {
		f.longer = &longer
	}
	if q.TransactionalIDPattern != nil && *q.TransactionalIDPattern != "" {
		var err error
		if f.pattern, err = pattern.Compile(*q.TransactionalIDPattern); err != nil {
			return Filter{}, nil, kafka.ErrInvalidRegularExpression
		}
	}
	return f, unknownStates, kafka.ErrNone
}

func (f Filter) selects(e *entry, wall kafka.Timestamp) bool {
	switch {
	case f.states != nil && !f.states[e.state]:
		return false
	case f.producers != nil && !f.producers[e.shown().ID]:
		return false
	case f.longer != nil && (e.state.idle() || wall-e.began <= *f.longer):
		return false
	}
	return f.Matches(e.id)
}

// WithoutPattern is the rest of f. A pattern can take long, so whoever holds up a machine lists by this, and asks Matches later.
func (f Filter) WithoutPattern() Filter {
	f.pattern = nil
	return f
}

// Matches reports whether the pattern selects an id.
func (f Filter) Matches(transactionalID string) bool {
	return f.pattern == nil || f.pattern.MatchString(transactionalID)
}

// List describes the ids that f selects, by name.
func (m *Machine) List(f Filter) effect.Read[[]Description] {
	wall := m.moment.Wall
	var list []Description
	for _, e := range m.entries {
		if f.selects(e, wall) {
			list = append(list, e.describe())
		}
	}
	slices.SortFunc(list, byName)
	return effect.Read[[]Description]{After: m.seq, Value: list}
}

func byName(a, b Description) int { return strings.Compare(a.TransactionalID, b.TransactionalID) }

// Summary is what metrics and health show of a machine.
type Summary struct {
	IDs, Open, Ending int
	Bytes, MaxBytes   int           // of the heap; at MaxBytes new ids are refused
	Oldest            time.Duration // since the oldest transaction that is open or ending began
	Unfinished        []Description // those that are open or ending, by name
}

// Summary counts. Its work does not grow with the number of idle ids.
func (m *Machine) Summary() Summary { return m.summarize(func(*entry) bool { return true }) }

// Trouble selects transactions that are in doubt, or whose markers are late.
type Trouble struct {
	DecidedBefore kafka.Timestamp // by the wall clock: markers are late
	InDoubt, Late int             // how many more of each kind are wanted
}

// Troubled is a Summary that lists only what t selects, and takes that off its numbers.
func (m *Machine) Troubled(t *Trouble) Summary {
	return m.summarize(func(e *entry) bool {
		switch {
		case e.trust == inDoubt:
			t.InDoubt--
			return t.InDoubt >= 0
		case e.state.Ending() && e.updated < t.DecidedBefore:
			t.Late--
			return t.Late >= 0
		}
		return false
	})
}

func (m *Machine) summarize(listed func(*entry) bool) Summary {
	wall := m.moment.Wall
	s := Summary{IDs: len(m.entries), Bytes: m.weight, MaxBytes: m.settings.NewIDBytes}
	for e := range m.busy {
		if e.state == Ongoing {
			s.Open++
		} else {
			s.Ending++
		}
		s.Oldest = max(s.Oldest, time.Duration(wall-e.began)*time.Millisecond)
		if listed(e) {
			s.Unfinished = append(s.Unfinished, e.describe())
		}
	}
	slices.SortFunc(s.Unfinished, byName)
	return s
}
