package clienthistory

import (
	"cmp"
	"slices"

	"holdfast/internal/protocol/kafka"
)

const (
	eventsKept     = 12
	refusalsKept   = 4   // Refusals have a list of their own, so that a client that retries cannot displace the rebalances.
	eventBytes     = 296 // eventBytes is an upper bound on the size of an Event without its strings.
	linesPerMinute = 10  // linesPerMinute limits the log lines of one group.
	linesPerCall   = 64

	// A storm has lasted for stormDuration, with stormRounds rounds of departures or stormRejoins requested rebalances.
	stormDuration = 3 * minute
	stormRounds   = 5
	stormRejoins  = 10
)

// Groups holds the histories of the groups in one partition of __consumer_offsets. The zero value is empty.
type Groups struct {
	groups   recent[history]
	senders  recent[[]Sender] // These have a limit of their own, because every group with a consumer has some.
	activity Activity
}

type history struct {
	events, refusals []Event // oldest first
	// rounds counts a departure only if the member joined after the previous counted departure. A rolling deployment
	// of any size is therefore one round, whereas a crash loop has one round for each crash.
	rounds     Streak
	departures []Event // the departures of the latest rounds
	// rejoins counts the rebalances that members have requested in quick succession while nobody joined or left.
	rejoins  Streak
	budget   LogBudget
	unlogged int
}

// Activity is what the broker has yet to log and to count.
type Activity struct {
	Lines      []Line
	Rebalances map[Kind]int64
	Refusals   int64 // Refusals counts the refused joins.
}

// Line is an event for the broker's log.
type Line struct {
	Group string
	Event
	Unlogged int // Unlogged counts the group's events since its previous line that the rate limit has left out.
}

// Add records an event of a group.
func (t *Groups) Add(group string, e Event) {
	e.Client, e.Other, e.ClientReason, e.Detail = e.Client.clipped(), e.Other.clipped(), Clip(e.ClientReason), Clip(e.Detail)
	if e.StartsRebalance {
		if t.activity.Rebalances == nil {
			t.activity.Rebalances = map[Kind]int64{}
		}
		t.activity.Rebalances[e.Kind]++
	}
	if e.Kind == Refused && e.Request == "" {
		t.activity.Refusals++
	}
	t.groups.update(group, func(h *history) int {
		h.add(e)
		switch {
		case e.Kind == Joined && !e.StartsRebalance:
		case len(t.activity.Lines) < linesPerCall && h.budget.Take(e.Time, linesPerMinute):
			t.activity.Lines = append(t.activity.Lines, Line{Group: Clip(group), Event: e, Unlogged: h.unlogged})
			h.unlogged = 0
		default:
			h.unlogged++
		}
		return h.bytes()
	})
}

// AddFenced records that a replaced static member has sent another request, which shows that both processes ran at
// the same time. It does nothing if the replacement is not in the history.
func (t *Groups) AddFenced(group, member string, now kafka.Timestamp) {
	h := t.groups.get(group)
	if h == nil {
		return
	}
	member = Clip(member)
	if i := slices.IndexFunc(h.events, func(e Event) bool { return e.Kind == Replaced && e.Member == member }); i >= 0 {
		t.Add(group, Event{Time: now, Kind: Fenced, Client: h.events[i].Client, Other: h.events[i].Other})
	}
}

// AddProgress records that a member has committed an offset beyond the previous one. A transactional producer may name
// no member, and then the progress of all is unknown.
func (t *Groups) AddProgress(group, member string) {
	h := t.groups.get(group)
	if h == nil {
		return
	}
	if join := h.joinOf(member); join != nil && !join.isProgress() {
		join.HasProgressed = new(true)
	}
	for i := 0; member == "" && i < len(h.events); i++ {
		if h.events[i].Kind == Joined {
			h.events[i].HasProgressed = nil
		}
	}
}

// joinOf returns the event with which a member entered the group, or nil if it is not kept.
func (h *history) joinOf(member string) *Event {
	if len(member) > maxText {
		member = Clip(member)
	}
	for i := range slices.Backward(h.events) {
		if e := &h.events[i]; e.Kind == Joined && e.Member == member {
			return e
		}
	}
	return nil
}

// Forget drops the history of a deleted group.
func (t *Groups) Forget(group string) {
	t.groups.remove(group)
	t.senders.remove(group)
}

// TakeActivity returns what has happened since the previous call.
func (t *Groups) TakeActivity() Activity {
	taken := t.activity
	t.activity = Activity{}
	return taken
}

func (h *history) add(e Event) {
	switch {
	case e.Kind == Refused, e.Kind == Fenced:
		h.addRefusal(e)
		return
	case e.Kind == Rejoined, e.Kind == Resubscribed:
		if e.Time-h.rejoins.Last > shortestPause { // Kafka Streams requests a rebalance every ten minutes while it warms up.
			h.rejoins = Streak{}
		}
		h.rejoins.add(e.Time)
	default:
		h.rejoins = Streak{}
	}
	if e.Kind == Joined {
		e.HasProgressed = new(false)
	}
	if e.IsDeparture() {
		if join := h.joinOf(e.Member); join != nil {
			e.HasProgressed = join.HasProgressed
		}
		h.addDeparture(e)
	}
	h.events = appendBounded(h.events, e, eventsKept)
}

func (h *history) addRefusal(e Event) {
	e.Since = e.Time
	if i := slices.IndexFunc(h.refusals, func(old Event) bool {
		return old.Code == e.Code && old.Request == e.Request && old.ClientID == e.ClientID && old.Host == e.Host &&
			old.Instance == e.Instance
	}); i >= 0 {
		if old := h.refusals[i]; !old.HasEnded {
			e.Repeats, e.Since = old.Repeats+1, old.Since
		}
		h.refusals = slices.Delete(h.refusals, i, i+1)
	}
	h.refusals = appendBounded(h.refusals, e, refusalsKept)
}

// addDeparture counts a round, unless the member had done its work. A stated poll timeout always counts, and so does a
// member that has stayed for a whole poll interval without progress.
func (h *history) addDeparture(e Event) {
	wasIdle := e.HasProgressed != nil && !*e.HasProgressed && e.MaxPollMs > 0 && e.Time-e.JoinedAt >= kafka.Timestamp(e.MaxPollMs)
	switch {
	case e.Kind == Left && e.IsLast && !e.IsPollTimeout() && !wasIdle: // The group has shut down, as a scheduled job does after each run.
		h.rounds, h.departures = Streak{}, nil
	case e.isProgress() && !e.IsPollTimeout():
	case !h.rounds.isActive(e.Time) || e.JoinedAt >= h.departures[len(h.departures)-1].lastHeard():
		h.rounds.add(e.Time)
		h.departures = appendBounded(h.departures, e, repeated)
	}
}

func appendBounded[T any](list []T, e T, limit int) []T {
	if len(list) == limit {
		list = slices.Delete(list, 0, 1)
	}
	return append(list, e)
}

func (h *history) bytes() (n int) {
	for _, list := range [][]Event{h.events, h.refusals, h.departures} {
		n += cap(list) * eventBytes
		for i := range list {
			n += list[i].textBytes()
		}
	}
	return n
}

// Storm describes a group that has kept rebalancing for minutes.
type Storm struct {
	Group string
	Streak
	// IsPollTimeout is true if the member that left last had exceeded its poll interval, and so held unprocessed records.
	IsPollTimeout bool
	// WaitMs is how long a record must have waited to count: the member that left last must have had its chance.
	WaitMs  int64
	Offsets map[kafka.TopicIDPartition]kafka.Offset // Offsets has the committed offsets. The caller adds them.
}

// DelaysRecords reports whether records are known to wait for the group: they were in the log WaitMs ago, and are not
// committed yet. A single offset does not count, because it may be a transaction marker.
func (s Storm) DelaysRecords(endsOf func(kafka.TopicIDPartition, kafka.Offset) []EarlierEnd) bool {
	for p, offset := range s.Offsets {
		if slices.ContainsFunc(endsOf(p, offset), func(e EarlierEnd) bool { return e.AgeMs >= s.WaitMs && e.End > int64(offset)+1 }) {
			return true
		}
	}
	return s.IsPollTimeout
}

// Storms returns the groups that keep rebalancing, whether or not records wait for them.
func (t *Groups) Storms(now kafka.Timestamp) (list []Storm) {
	isStorm := func(s Streak, count int) bool { return s.hasReached(count, now) && s.Last-s.First >= stormDuration }
	for name, h := range t.groups.all {
		if isStorm(h.rounds, stormRounds) {
			last := h.departures[len(h.departures)-1]
			wait := max(minute, now-cmp.Or(last.JoinedAt, last.Time))
			list = append(list, Storm{Group: name, Streak: h.rounds, IsPollTimeout: last.IsPollTimeout(), WaitMs: int64(wait)})
		} else if isStorm(h.rejoins, stormRejoins) {
			list = append(list, Storm{Group: name, Streak: h.rejoins, WaitMs: int64(minute)})
		}
	}
	return list
}
