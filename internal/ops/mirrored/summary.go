// Package mirrored sums the status of a link up, for `mirror status`, health, the doctor and the console. It is pure.
//
// Names and texts may come from the source, so whoever prints one makes it fit for its place first.
package mirrored

import (
	"math"
	"time"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
)

// State is one word for a topic or a link: that of its worst partition.
type State string

// The states, from the best to the worst.
const (
	Promoted State = "promoted"
	CaughtUp State = "caught-up" // has all that the source had at its last answer
	Copying  State = "copying"
	Checking State = "checking"
	Unknown  State = "unknown"
	Paused   State = "paused"
	Diverged State = "diverged"
)

var ranks = map[State]int{Promoted: 1, CaughtUp: 2, Copying: 3, Checking: 4, Unknown: 5, Paused: 6, Diverged: 7}

// NotKnown stands for a number of bytes or a time that cannot be estimated.
const NotKnown = -1

// Totals are the sums over some partitions.
type Totals struct {
	State      State `json:"state"`
	Partitions int   `json:"partitions"`
	// Lag is how many offsets are left to copy, without those of the Untold partitions, whose end at the source is not known.
	Lag    int64 `json:"lag"`
	Untold int   `json:"untold_partitions,omitzero"`
	// Offsets and Bytes are what one copy here has, and Skipped what the source deleted before it was copied.
	Offsets int64 `json:"offsets"`
	Bytes   int64 `json:"bytes"`
	Skipped int64 `json:"skipped,omitzero"`
	// BytesLeft is Lag at the size of what has been copied, or NotKnown.
	BytesLeft int64 `json:"bytes_left"`
	// LateOffsets were written at the source after the promotion.
	LateOffsets int64 `json:"late_offsets,omitzero"`
}

// IsStopped reports whether some partition does not copy.
func (t Totals) IsStopped() bool { return ranks[t.State] > ranks[Copying] }

// KnowsLag reports whether Lag is all that is left. A partition that has stopped does not hear what the source takes.
func (t Totals) KnowsLag() bool { return t.Untold == 0 && !t.IsStopped() }

// Topic is a mirror, or what was one.
type Topic struct {
	Name  string `json:"name"`
	Phase string `json:"phase"` // see mirrorcall.Topic
	Totals
	HeldUntil kafka.Timestamp `json:"held_until,omitzero"`
	// Back is the phase of its way back, if one was begun.
	Back mirrorcall.ReturnPhase `json:"back,omitzero"`
}

// Link is the summary of a mirrorcall.Status.
type Link struct {
	Name     string `json:"name"`
	Source   string `json:"source,omitzero"`
	Pattern  string `json:"pattern,omitzero"` // of a standby
	Throttle int64  `json:"throttle,omitzero"`
	Totals
	Rate int64 `json:"rate"` // bytes a second, lately
	// TimeLeft is BytesLeft at that rate, or NotKnown. What the source gets meanwhile comes on top.
	TimeLeft time.Duration `json:"time_left_ns"`
	// Window is the loss window of a standby; mirrorcall.Never for other links, and while it is not known.
	Window    time.Duration `json:"window_ns"`
	WindowMax time.Duration `json:"window_max_ns,omitzero"`
	// Omitted and Rest are those of the status, and Outside is what the function of that name returns.
	Omitted  []mirrorcall.Omitted `json:"omitted,omitzero"`
	Rest     time.Duration        `json:"rest_window_ns,omitzero"`
	Outside  []string             `json:"outside_standby,omitzero"`
	Topics   []Topic              `json:"topics"`
	Late     []mirrorcall.Late    `json:"late,omitzero"`
	Schemas  *mirrorcall.Schemas  `json:"schemas,omitzero"`
	Troubles []Trouble            `json:"troubles"` // the worst first
}

// All sums each link up.
func All(all mirrorcall.Links) (list []Link) {
	for _, s := range all.Links {
		list = append(list, Summarize(s))
	}
	return list
}

// Summarize sums a status up.
func Summarize(s mirrorcall.Status) Link {
	l := Link{Name: s.Name, Source: s.Source, Pattern: s.Pattern, Throttle: s.Throttle, Rate: s.Rate, Window: s.Window,
		WindowMax: s.WindowMax, Omitted: s.Omitted, Rest: s.Rest, Outside: Outside(s), Topics: []Topic{}, Troubles: troublesOf(s)}
	l.Schemas = SchemasOf(s)
	late := map[string]int64{}
	if s.Watch != nil {
		l.Late, l.LateOffsets = s.Watch.Late, s.Watch.LateOffsets
	}
	for _, x := range l.Late {
		late[x.Topic] += int64(x.To - x.From)
	}
	for _, t := range s.Topics {
		topic := Topic{Name: t.Name, Phase: t.Phase, Totals: totalsOf(t), HeldUntil: t.HeldUntil, Back: t.Back.Phase}
		topic.LateOffsets, topic.Skipped = late[t.Name], SkippedOf(t)
		l.Topics = append(l.Topics, topic)
		l.add(topic.Totals)
	}
	if len(s.Topics) == 0 {
		l.State = CaughtUp
	}
	l.estimate()
	return l
}

// estimate gives a topic that has copied nothing yet the size of the others' records.
func (l *Link) estimate() {
	left := 0.0
	for _, t := range l.Topics {
		if t.BytesLeft == NotKnown {
			t.BytesLeft = bytesOf(t.Lag, l.Totals)
		}
		if t.BytesLeft == NotKnown || t.Untold > 0 {
			l.BytesLeft, l.TimeLeft = NotKnown, NotKnown
			return
		}
		left += float64(t.BytesLeft)
	}
	switch l.BytesLeft = bounded(left); {
	case l.IsStopped(), l.BytesLeft > 0 && l.Rate <= 0:
		l.TimeLeft = NotKnown
	case l.BytesLeft > 0:
		l.TimeLeft = time.Duration(bounded(math.Ceil(left/float64(l.Rate)) * float64(time.Second)))
	}
}

func totalsOf(t mirrorcall.Topic) Totals {
	if !t.IsCopying() {
		return Totals{State: Promoted, Partitions: len(t.Ends)}
	}
	var sum Totals
	for _, p := range t.Partitions {
		one := Totals{State: stateOf(p), Partitions: 1, Bytes: p.Bytes, Offsets: max(0, int64(p.End-p.Start))}
		if p.SourceEnd == kafka.NoOffset {
			one.Untold = 1
		} else {
			one.Lag = p.Lag()
		}
		sum.add(one)
	}
	if sum.BytesLeft = bytesOf(sum.Lag, sum); sum.Untold > 0 {
		sum.BytesLeft = NotKnown
	}
	return sum
}

func stateOf(p mirrorcall.Progress) State {
	switch state := State(p.State); {
	case state == Copying && p.SourceEnd != kafka.NoOffset && p.Lag() == 0:
		return CaughtUp
	case ranks[state] == 0: // of a newer broker
		return Unknown
	default:
		return state
	}
}

func (t *Totals) add(more Totals) {
	if ranks[more.State] > ranks[t.State] {
		t.State = more.State
	}
	t.Partitions += more.Partitions
	t.Lag += more.Lag
	t.Untold += more.Untold
	t.Offsets += more.Offsets
	t.Bytes += more.Bytes
	t.Skipped += more.Skipped
}

// bytesOf is the size of so many offsets, if they are like those that were copied.
func bytesOf(offsets int64, like Totals) int64 {
	switch {
	case offsets == 0:
		return 0
	case like.Offsets == 0:
		return NotKnown
	}
	return bounded(math.Ceil(float64(offsets) * float64(like.Bytes) / float64(like.Offsets)))
}

func bounded(x float64) int64 { return int64(min(x, 1<<62)) }
