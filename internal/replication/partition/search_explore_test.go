package partition_test

// This file enumerates, draws and shortens the search's sequences.

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"io"
	"maps"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

type sequence []event

func parseSequence(line string) (s sequence) {
	for word := range strings.FieldsSeq(line) {
		s = append(s, parseEvent(word))
	}
	return s
}

func (s sequence) String() string {
	words := make([]string, len(s))
	for i, e := range s {
		words[i] = e.text
	}
	return strings.Join(words, " ")
}

func (s sequence) with(e event) sequence { return append(slices.Clip(s), e) }

// parseAlphabet returns the events of each word. "X" stands for every broker, and "N" for every offset.
func parseAlphabet(line string) (words []sequence) {
	for word := range strings.FieldsSeq(line) {
		placeholder, args := "X", "ABC"
		if strings.Contains(word, "N") {
			placeholder, args = "N", "1234567"
		} else if !strings.Contains(word, "X") {
			args = " "
		}
		var events sequence
		for _, arg := range args {
			events = append(events, parseEvent(strings.Replace(word, placeholder, string(arg), 1)))
		}
		words = append(words, events)
	}
	return words
}

// pointsMax is above the number of file operations with which most replicas catch up.
const pointsMax = 120

// sampled gives an event that ends in "@" one of its crash points.
func (e event) sampled(random uint64) event {
	if !strings.HasSuffix(e.text, "@") {
		return e
	}
	return parseEvent(fmt.Sprint(e.text, random%pointsMax))
}

// search runs sequences, and collects the shortest one for each finding.
type search struct {
	mutant      mutant
	failuresMax int

	sequences, states int
	findings          map[string]finding // findings has the shortened sequences as keys.
	counts            map[string]int     // counts has the number of failed sequences for each kind.
}

// attempt calls `run` with a new execution, and returns its finding.
func attempt(m mutant, run func(*execution)) (found finding) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case finding:
			found = r
		default:
			found = finding{failed, fmt.Sprint(r, "\n", string(debug.Stack()))}
		}
	}()
	run(newExecution(m))
	return finding{}
}

// step is one event with the checks that follow every event.
func (x *execution) step(e event) {
	check := x.watch()
	x.do(e)
	check()
}

// replay runs a sequence and its checks. It skips the events that cannot happen, and returns them.
func replay(m mutant, s sequence, trace io.Writer) (found finding, impossible sequence) {
	found = attempt(m, func(x *execution) {
		if trace != nil {
			defer x.trace(trace, "after the healing, and after each replica has led and got the producers' next batches")
		}
		for _, e := range s {
			if !x.may(e) {
				impossible = impossible.with(e)
				continue
			}
			x.step(e)
			if trace != nil {
				x.trace(trace, e.text)
			}
		}
		x.check()
	})
	return found, impossible
}

// report notes a finding with the shortest sequence that has one of its kind.
func (s *search) report(events sequence, found finding) {
	if s.findings == nil {
		s.findings, s.counts = map[string]finding{}, map[string]int{}
	}
	s.counts[found.kind]++
	if s.counts[found.kind] > 10 {
		return
	}
	for i := len(events) - 1; i >= 0; i-- {
		shorter := slices.Delete(slices.Clone(events), i, i+1)
		if again, _ := replay(s.mutant, shorter, nil); again.kind == found.kind {
			events, found, i = shorter, again, len(shorter)
		}
	}
	s.findings[events.String()] = found
}

// shortestFirst returns the sequences that have failed.
func (s *search) shortestFirst() []string {
	return slices.SortedStableFunc(slices.Values(slices.Sorted(maps.Keys(s.findings))), func(a, b string) int {
		return strings.Count(a, " ") - strings.Count(b, " ")
	})
}

func (s *search) allows(x *execution, e event) bool {
	return (!e.kind.isFailure || x.failures < s.failuresMax) && x.may(e)
}

// reached is a sequence that has led to a new state, with the indexes of the events that may follow it.
type reached struct {
	line  sequence
	state uint64
	next  []uint8
}

// exhaust runs every sequence of up to `depth` events after the opening. A sequence that reaches the state of an earlier one
// is not checked again, and not continued.
func (s *search) exhaust(opening sequence, alphabet []sequence, depth int) {
	events, seen := slices.Concat(alphabet...), map[uint64]bool{}
	level := s.visit(nil, opening, events, seen)
	for ; depth > 0; depth-- {
		following := events
		if depth == 1 {
			following = nil
		}
		var next []reached
		for _, parent := range level {
			for _, i := range parent.next {
				next = s.visit(next, parent.line.with(events[i].sampled(parent.state>>(i%32))), following, seen)
			}
		}
		level = next
	}
}

// visit runs one sequence, and appends it to `level` if it reaches a new state that one of the events may follow.
func (s *search) visit(level []reached, line sequence, events sequence, seen map[uint64]bool) []reached {
	s.sequences++
	r := reached{line: line}
	found := attempt(s.mutant, func(x *execution) {
		for i, e := range line {
			if i < len(line)-1 { // The shorter sequence has had the checks of step.
				x.do(e)
			} else {
				x.step(e)
			}
		}
		r.state = x.fingerprint()
		if seen[r.state] {
			return
		}
		seen[r.state] = true
		s.states++
		for i, e := range events {
			if s.allows(x, e) {
				r.next = append(r.next, uint8(i))
			}
		}
		x.check()
	})
	if found.kind != "" {
		s.report(line, found)
	} else if len(r.next) > 0 {
		level = append(level, r)
	}
	return level
}

// walk runs one random sequence. It draws from a random part of the alphabet, so that rare events come together.
func (s *search) walk(seed uint64, settings sequence, alphabet []sequence, length int) {
	dice := rand.New(rand.NewPCG(seed, 0))
	var line sequence
	var words []sequence
	for _, word := range alphabet {
		weight := []int{0, 0, 1, 2}[dice.IntN(4)]
		if name, _, _ := strings.Cut(word[0].text, ":"); name == "send" || name == "start" {
			weight++
		}
		words = append(words, slices.Repeat([]sequence{word}, weight)...)
	}
	s.sequences++
	found := attempt(s.mutant, func(x *execution) {
		happen := func(e event) {
			line = line.with(e)
			x.step(e)
		}
		for _, e := range settings {
			if dice.IntN(5) == 0 {
				happen(e)
			}
		}
		for tries := 0; tries < 20*length && len(line) < length; tries++ {
			possible := slices.DeleteFunc(slices.Clone(words[dice.IntN(len(words))]), func(e event) bool { return !s.allows(x, e) })
			if len(possible) > 0 && (!possible[0].kind.isFailure || dice.IntN(2) == 0) { // Failures must not all come first.
				happen(possible[dice.IntN(len(possible))].sampled(dice.Uint64()))
			}
		}
		x.check()
	})
	if found.kind != "" {
		s.report(line, found)
	}
}

// describe returns the state of a replica.
func (x *execution) describe(m *member) string {
	var s strings.Builder
	l, o := m.Log(), m.Offsets()
	fmt.Fprintf(&s, "%s %s high %d durable %d", m.name, rangeOf(l), o.HighWatermark, o.Durable)
	_, hasMatched := m.Progress()
	proposal, proposes := m.ISRProposal()
	flags := []string{"down", "deaf", "fenced", "restored", "full", "matched", "blind", "pushed", "offline", "leads"}
	for i, is := range []bool{m.down, m.deaf, m.fenced, m.isShort, m.disk.Full(), hasMatched, m.Tail().BlindSpot().Exists(),
		m.parked != nil, isDiverged(m.Err()), o.Leading} {
		if is {
			s.WriteString(" " + flags[i])
		}
	}
	if m.deaf {
		fmt.Fprint(&s, " in ", o.Epoch)
	}
	if proposes {
		fmt.Fprint(&s, " proposes ", idsOf(proposal.ISR))
	}
	s.WriteString(" epochs")
	for epoch, end := l.EpochHistoryFloor(x.state.LeaderEpoch); epoch != kafka.NoLeaderEpoch; epoch, end = l.EpochHistoryFloor(epoch - 1) {
		fmt.Fprintf(&s, " %d(to %d)", epoch, end)
	}
	for _, p := range l.Producers().Producers() {
		fmt.Fprintf(&s, "; producer %d in epoch %d has sequence %d at %d, open from %d", p.ID, p.Epoch, p.LastSequence, p.LastOffset,
			p.TxnFirst)
	}
	if ledger := l.Ledger(); !ledger.IsZero() {
		fmt.Fprint(&s, " compacted ", ledger.Cleaned, ledger.SupersedeEnd, ledger.Reaped)
	}
	fmt.Fprint(&s, "; ", l.Size(), " bytes; files: ", m.files)
	return s.String()
}

func (x *execution) trace(w io.Writer, what string) {
	s := &x.state
	names := func(ids ...kafka.BrokerID) (text string) {
		for _, m := range x.members {
			if slices.Contains(ids, m.id) {
				text += m.name
			}
		}
		return cmp.Or(text, "none")
	}
	fmt.Fprintf(w, "%s: leader %s in epoch %d, ISR %s, ELR %s, committed up to %d\n", what, names(s.Leader), s.LeaderEpoch,
		names(s.ISR...), names(s.ELR...), endOf(x.committed))
	if x.tier.Exists {
		fmt.Fprintf(w, "    the store has [%d,%d)\n", x.tier.Start, x.tier.Evictable)
	}
	for _, m := range x.members {
		fmt.Fprintln(w, "   ", x.describe(m))
		if m.lastErr != nil {
			fmt.Fprintln(w, "      last error:", m.lastErr)
		}
	}
}

// fingerprint identifies a state.
func (x *execution) fingerprint() uint64 {
	h, s := fnv.New64a(), &x.state
	fmt.Fprint(h, s.Leader, s.ISR, s.ELR, s.MinISR, s.Forced, x.failures, x.tier, x.firstOwn, x.pushes, x.settings.Compact, len(x.missing))
	list := func(batches []*stored) {
		for _, b := range batches {
			fmt.Fprint(h, b.BaseOffset, b.Count, b.ProducerID, b.BaseSequence, b.LeaderEpoch, b.commits, len(b.data))
		}
	}
	list(x.committed)
	for _, m := range x.members {
		fmt.Fprint(h, x.describe(m))
		if m.leads() {
			list(x.histories[m.Offsets().Epoch].batches)
			for _, r := range m.Describe().Replicas {
				fmt.Fprint(h, r.FetchEnd, r.DurableEnd)
			}
		}
	}
	for _, each := range x.inFlight {
		fmt.Fprint(h, each.to.id, each.text)
	}
	for _, c := range x.clients {
		for _, b := range c.batches {
			fmt.Fprint(h, c.name, len(b.data), b.isAcked, b.sentIn)
		}
		fmt.Fprint(h, c.next, c.marker != nil, c.commits)
	}
	return h.Sum64()
}
