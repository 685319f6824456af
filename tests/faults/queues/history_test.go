package queues

import (
	"slices"
	"strings"
	"testing"
)

// validHistory has four records: one accepted, one rejected, one whose accept got no response, and one that
// exceeded the delivery limit.
func validHistory() *History {
	return &History{
		Records:     map[RecordID]string{{0, 0}: "a", {0, 1}: "b", {0, 2}: "c", {0, 3}: "d"},
		DeadLetters: map[RecordID]string{{0, 1}: "b", {0, 3}: "d"},
		Counts:      Counts{Accepted: 2, DeadLetters: 2},
		Exchanges: []*Exchange{
			{Broker: "A", Sent: 1, Answered: 2, Delivered: []int64{0, 1, 2, 3}},
			{Broker: "A", Sent: 3, Answered: 6, Accepts: []int64{0}, Rejects: []int64{1}, Confirmed: true},
			{Broker: "A", Sent: 7, Accepts: []int64{2}},
		},
	}
}

func adding(list ...*Exchange) func(*History) {
	return func(h *History) { h.Exchanges = append(h.Exchanges, list...) }
}

func TestJudgeFindsEachFault(t *testing.T) {
	again := func(broker string, sent int64) *Exchange {
		return &Exchange{Broker: broker, Sent: sent, Answered: 9, Delivered: []int64{0}}
	}
	confirming := func(broker string, accepts ...int64) *Exchange {
		return &Exchange{Broker: broker, Sent: 10, Answered: 11, Accepts: accepts, Confirmed: true}
	}
	for _, c := range []struct {
		name   string
		doctor func(*History)
		says   string // empty if no finding is expected
	}{
		{"nothing", adding(), ""},
		{"a fetch that was under way", adding(again("A", 4)), ""},
		{"a deposed leader", adding(again("B", 8), confirming("A", 2)), ""},
		{"the same leader delivers again", adding(again("A", 8), confirming("B", 2)), "A delivers {Partition:0 Offset:0} after A"},
		{"the next leader does", adding(again("B", 8), confirming("B", 2)), "B delivers {Partition:0 Offset:0} after A"},
		{"it does so at the very end", adding(again("B", 8)), "B delivers"},
		{"accepted twice", adding(confirming("B", 0)), "and again by B"},
		{"a job is skipped", func(h *History) { h.Exchanges[2].Accepts = nil }, "Offset:2} is not accepted"},
		{"its acceptance was refused", func(h *History) { h.Exchanges[2].Refused = true }, "Offset:2} is not accepted"},
		{"a letter is lost", func(h *History) { delete(h.DeadLetters, RecordID{0, 3}) }, "Offset:3} is not accepted"},
		{"that of a reject is", func(h *History) { delete(h.DeadLetters, RecordID{0, 1}) },
			"confirmed as rejected, and has no dead letter"},
		{"a letter is no copy", func(h *History) { h.DeadLetters[RecordID{0, 1}] = "" }, `is "b", and its dead letter ""`},
		{"a job is given up", func(h *History) { h.Counts.GivenUp++ }, "GivenUp:1"},
		{"one is not counted", func(h *History) { h.Counts.Accepted-- }, "Accepted:1"},
		{"an acceptance is counted as a letter", func(h *History) { h.Counts = Counts{Accepted: 1, DeadLetters: 3} }, "DeadLetters:3"},
	} {
		h := validHistory()
		c.doctor(h)
		v := h.Judge()
		found := strings.Join(slices.Concat(v.Unaccounted, v.Again, v.Other), "\n")
		if !strings.Contains(found, c.says) || (found == "") != (c.says == "") {
			t.Errorf("%s: found %q, want %q", c.name, found, c.says)
		}
	}
}
