// Package mirrorstatus summarizes the status of a mirror link for `mirror status`, the health report, the doctor
// and the console. The package is pure.
//
// Names and texts may come from the source cluster, so callers must sanitize them before displaying them.
package mirrorstatus

import (
	"math"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/protocol/kafka"
)

// State is the overall state of a topic or a link, which is the state of its worst partition.
type State string

// These are the values of State, from best to worst.
const (
	Promoted State = "promoted"
	CaughtUp State = "caught-up" // has everything that the source had at its last fetch response
	Copying  State = "copying"
	Checking State = "checking"
	Unknown  State = "unknown"
	Paused   State = "paused"
	Diverged State = "diverged"
)

var ranks = map[State]int{Promoted: 1, CaughtUp: 2, Copying: 3, Checking: 4, Unknown: 5, Paused: 6, Diverged: 7}

// NotKnown is the value of a byte count or a duration that cannot be estimated.
const NotKnown = -1

// Totals holds the copy progress summed over the partitions of a topic or a link.
type Totals struct {
	State      State `json:"state"`
	Partitions int   `json:"partitions"`
	// Lag is the number of offsets left to copy. It excludes the partitions whose end offset at the source is
	// unknown, which UnknownEnds counts.
	Lag         int64 `json:"lag"`
	UnknownEnds int   `json:"untold_partitions,omitzero"`
	// Offsets and Bytes are the size of one local replica of each partition. Skipped counts the offsets that the
	// source deleted before they were copied.
	Offsets int64 `json:"offsets"`
	Bytes   int64 `json:"bytes"`
	Skipped int64 `json:"skipped,omitzero"`
	// BytesLeft estimates the size of Lag from the average size of the copied offsets, or is NotKnown.
	BytesLeft int64 `json:"bytes_left"`
	// LateOffsets counts the offsets that were written at the source after the promotion.
	LateOffsets int64 `json:"late_offsets,omitzero"`
}

// IsStopped reports whether any partition is checking, paused, diverged or in an unknown state.
func (t Totals) IsStopped() bool { return ranks[t.State] > ranks[Copying] }

// KnowsLag reports whether Lag is complete. It is not if a partition has stopped, because that partition does not
// learn of new writes at the source.
func (t Totals) KnowsLag() bool { return t.UnknownEnds == 0 && !t.IsStopped() }

// Topic is the summary of a mirror topic, or of a promoted topic that used to be a mirror.
type Topic struct {
	Name  string `json:"name"`
	Phase string `json:"phase"` // "mirror", "standby", "promoted" or "forced"
	Totals
	HeldUntil kafka.Timestamp `json:"held_until,omitzero"`
	// Failback is the phase of the topic's failback, or empty if none was started.
	Failback mirrorcall.FailbackPhase `json:"back,omitzero"`
}

// Link is the summary of one link's mirrorcall.Status.
type Link struct {
	Name     string `json:"name"`
	Source   string `json:"source,omitzero"`
	Pattern  string `json:"pattern,omitzero"` // topic pattern of a standby; empty for other links
	Throttle int64  `json:"throttle,omitzero"`
	Totals
	Rate int64 `json:"rate"` // recent copy rate in bytes per second
	// TimeLeft is the time needed to copy BytesLeft at the current Rate, or NotKnown. It ignores records that the
	// source receives meanwhile.
	TimeLeft time.Duration `json:"time_left_ns"`
	// Window is the replication lag (RPO) of a standby. It is mirrorcall.Never for other links, and while the lag
	// is unknown.
	Window    time.Duration `json:"window_ns"`
	WindowMax time.Duration `json:"window_max_ns,omitzero"`
	// Omitted and PartialWindow are copied from mirrorcall.Status. Outside names the link's mirrors that the
	// standby's pattern does not cover.
	Omitted       []mirrorcall.Omitted   `json:"omitted,omitzero"`
	PartialWindow time.Duration          `json:"rest_window_ns,omitzero"`
	Outside       []string               `json:"outside_standby,omitzero"`
	Topics        []Topic                `json:"topics"`
	Late          []mirrorcall.LateRange `json:"late,omitzero"`
	Schemas       *mirrorcall.Schemas    `json:"schemas,omitzero"`
	Problems      []finding.Finding      `json:"troubles"` // the link's problems, most severe first
}

// All returns the summary of each link.
func All(all mirrorcall.Links) (list []Link) {
	for _, s := range all.Links {
		list = append(list, Summarize(s))
	}
	return list
}

// Summarize returns the summary of one link's status.
func Summarize(s mirrorcall.Status) Link {
	l := Link{Name: s.Name, Source: s.Source, Pattern: s.Pattern, Throttle: s.Throttle, Rate: s.Rate, Window: s.Window,
		WindowMax: s.WindowMax, Omitted: s.Omitted, PartialWindow: s.PartialWindow, Outside: Outside(s), Topics: []Topic{},
		Problems: problemsOf(s)}
	l.Schemas = SchemasOf(s)
	late := map[string]int64{}
	if s.Controller != nil {
		l.Late, l.LateOffsets = s.Controller.Late, s.Controller.LateOffsets
	}
	for _, x := range l.Late {
		late[x.Topic] += int64(x.To - x.From)
	}
	for _, t := range s.Topics {
		topic := Topic{Name: t.Name, Phase: t.Phase, Totals: totalsOf(t), HeldUntil: t.HeldUntil, Failback: t.Failback.Phase}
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

// estimate sets the link's BytesLeft and TimeLeft. For a topic that has copied nothing yet, it assumes the average
// record size of the other topics.
func (l *Link) estimate() {
	left := 0.0
	for _, t := range l.Topics {
		if t.BytesLeft == NotKnown {
			t.BytesLeft = bytesOf(t.Lag, l.Totals)
		}
		if t.BytesLeft == NotKnown || t.UnknownEnds > 0 {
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
		return Totals{State: Promoted, Partitions: max(len(t.Ends), t.PartitionCount)}
	}
	var sum Totals
	for _, p := range t.Partitions {
		one := Totals{State: stateOf(p), Partitions: 1, Bytes: p.Bytes, Offsets: max(0, int64(p.End-p.Start))}
		if p.SourceEnd == kafka.NoOffset {
			one.UnknownEnds = 1
		} else {
			one.Lag = p.Lag()
		}
		sum.add(one)
	}
	if sum.BytesLeft = bytesOf(sum.Lag, sum); sum.UnknownEnds > 0 {
		sum.BytesLeft = NotKnown
	}
	return sum
}

func stateOf(p mirrorcall.Progress) State {
	switch state := State(p.State); {
	case state == Copying && p.SourceEnd != kafka.NoOffset && p.Lag() == 0:
		return CaughtUp
	case ranks[state] == 0: // a state that only a newer broker knows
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
	t.UnknownEnds += more.UnknownEnds
	t.Offsets += more.Offsets
	t.Bytes += more.Bytes
	t.Skipped += more.Skipped
}

// bytesOf estimates the size of a number of offsets from the average size of the offsets in `like`.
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
