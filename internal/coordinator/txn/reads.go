package txn

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/coordinator/clientregex"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// Description is the state of a transactional id as it is shown to operators.
type Description struct {
	TransactionalID string
	Found           bool
	State           State
	// Producer is the producer id and epoch in the batches of an open or ending transaction. For an idle id, it is
	// the id's current producer.
	Producer    Producer
	Transaction Transaction // the id's newest transaction
	Timeout     time.Duration
	Began       kafka.Timestamp // wall-clock start of the newest transaction, or NoTimestamp if there was none
	// Updated is the wall-clock time of the last change. While the transaction is ending, this is the time of the
	// decision.
	Updated kafka.Timestamp
	// Partitions lists the transaction's partitions. While the transaction is ending, it lists only those whose
	// marker is outstanding.
	Partitions []Partition
	InDoubt    bool
}

// Describe returns the description of one transactional id. Found is false if the id is unknown.
func (m *Machine) Describe(transactionalID string) effect.Read[Description] {
	e := m.entries[transactionalID]
	if e == nil {
		return effect.Read[Description]{After: m.seq, Value: Description{TransactionalID: transactionalID}}
	}
	return effect.Read[Description]{After: e.seq, Value: e.describe()}
}

func (e *entry) describe() Description {
	return Description{
		TransactionalID: e.id, Found: true, State: e.state, Producer: e.displayedProducer(), Transaction: e.txn,
		Timeout: time.Duration(e.timeout) * time.Millisecond, Began: e.began, Updated: e.updated,
		Partitions: slices.Clone(e.partitions), InDoubt: e.trust == inDoubt,
	}
}

// displayedProducer returns the producer id and epoch to show to operators. For an open or ending transaction, the
// values match what DescribeProducers reports for the partitions.
func (e *entry) displayedProducer() Producer {
	if e.state.idle() {
		return e.producer
	}
	return e.txn.Producer
}

// Wire converts the description to an entry of a DescribeTransactions response.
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

// Filter selects transactional ids for List. The zero value selects all ids.
type Filter struct {
	states    map[State]bool            // nil selects all states
	producers map[kafka.ProducerID]bool // nil selects all producer ids
	// If minDuration is set, only transactions that are still open or ending after this many milliseconds are
	// selected.
	minDuration *kafka.Timestamp
	pattern     *regexp.Regexp
}

// NewFilter builds a Filter from a ListTransactions request, and returns the requested state names that do not
// exist. A pattern must match the whole transactional id. The code is INVALID_REGULAR_EXPRESSION if the pattern is
// not valid RE2 or is too large.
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
		f.minDuration = &longer
	}
	if q.TransactionalIDPattern != nil && *q.TransactionalIDPattern != "" {
		var err error
		if f.pattern, err = clientregex.Compile(*q.TransactionalIDPattern); err != nil {
			return Filter{}, nil, kafka.ErrInvalidRegularExpression
		}
	}
	return f, unknownStates, kafka.ErrNone
}

func (f Filter) selects(e *entry, wall kafka.Timestamp) bool {
	switch {
	case f.states != nil && !f.states[e.state]:
		return false
	case f.producers != nil && !f.producers[e.displayedProducer().ID]:
		return false
	case f.minDuration != nil && (e.state.idle() || wall-e.began <= *f.minDuration):
		return false
	}
	return f.Matches(e.id)
}

// WithoutPattern returns a copy of the filter without the regular expression. Matching can be slow, so a caller
// that holds the shard's lock lists with this copy, and calls Matches after releasing the lock.
func (f Filter) WithoutPattern() Filter {
	f.pattern = nil
	return f
}

// Matches reports whether the transactional id matches the filter's pattern. A filter without a pattern matches
// every id.
func (f Filter) Matches(transactionalID string) bool {
	return f.pattern == nil || f.pattern.MatchString(transactionalID)
}

// List returns the descriptions of the transactional ids that the filter f selects, sorted by id.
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

// Summary holds the counts of one machine for metrics and health reports.
type Summary struct {
	IDs, Open, Ending int
	Bytes, MaxBytes   int           // heap memory in use, and the limit at which new ids are rejected
	Oldest            time.Duration // age of the oldest transaction that is open or ending
	Unfinished        []Description // the open or ending transactions, sorted by transactional id
}

// Summary returns the machine's counts and all open or ending transactions. The cost does not grow with the number
// of idle ids.
func (m *Machine) Summary() Summary { return m.summarize(func(*entry) bool { return true }) }

// ProblemFilter selects transactions that are in doubt, whose markers are late, or that have been open for long.
type ProblemFilter struct {
	DecidedBefore kafka.Timestamp // markers are late if the decision is older than this wall-clock time
	// IsLong selects undecided transactions. Their age counts from the stored start time, so it includes the time
	// under earlier coordinators. IsLong may be nil if Long is 0.
	IsLong              func(age, timeout time.Duration) bool
	InDoubt, Late, Long int // how many more transactions of each kind may be listed
}

// ProblemSummary works like Summary, but lists only the transactions that the filter t selects. It decrements
// t.InDoubt, t.Late or t.Long for each match, so that one filter can limit the total over several machines.
func (m *Machine) ProblemSummary(t *ProblemFilter) Summary {
	return m.summarize(func(e *entry) bool {
		switch {
		case e.trust == inDoubt:
			t.InDoubt--
			return t.InDoubt >= 0
		case e.state.Ending() && e.updated < t.DecidedBefore:
			t.Late--
			return t.Late >= 0
		case e.state == Ongoing && t.Long > 0 &&
			t.IsLong(time.Duration(m.moment.Wall-e.began)*time.Millisecond, time.Duration(e.timeout)*time.Millisecond):
			t.Long--
			return true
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

// Conflicts returns the transactional ids that two producers have recently used at the same time.
func (m *Machine) Conflicts(wall kafka.Timestamp) []clienthistory.Conflict {
	return m.owners.Conflicts(wall)
}
