package reach

import (
	"cmp"
	"math/bits"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// ProbeEvery is how often the next link has its turn, and how often one link is probed at most.
	ProbeEvery = time.Second
	// A link is broken when no probe has passed for brokenAfter, and failuresMin have failed. Probes overlap, each on a connection
	// of its own, so a link that loses one packet in ten passes one in time. A broker that is frozen is fenced sooner.
	brokenAfter = 4 * time.Second
	failuresMin = 2
	// A link that loses most large packets lets a probe through now and then, and no replica keeps up over it. It is broken from
	// lossesMin of the last eight probes on, until at most one of them has lost its large message.
	lossesMin = 4
	// jitter is by how much a timer may be early for the probe after the one that it began before.
	jitter = ProbeEvery / 10
)

// Member is another broker, as the metadata has it.
type Member struct {
	ID     kafka.BrokerID
	Epoch  kafka.BrokerEpoch
	Fenced bool
}

// Probe is one try of a link.
type Probe struct {
	Member
	Began time.Time
}

// Result is what a probe has found.
type Result struct {
	Link Link
	// Theirs is what the other end has found with its own probes. It counts only if this one has passed.
	Theirs Link
}

// Tracker is what one broker knows of its links. It has no lock.
type Tracker struct {
	self    kafka.BrokerID
	watches []*watch // in the order of ids
	turn    int
	turned  time.Time
}

// watch is what is known of the link to one incarnation.
type watch struct {
	Member
	suspected bool
	began     time.Time // of the last probe
	passed    time.Time // when the last one began that has; zero: none has
	took      time.Duration
	waiting   time.Time // when the first one after that began; zero: none has
	failures  int       // since then
	fault     Link      // of the last failure
	theirs    Link
	losses    uint8 // a bit for each of the last probes, set if it has lost a large message
	lossy     Link  // the last of those, while they are too many; else sound
}

// NewTracker knows no link yet.
func NewTracker(self kafka.BrokerID) Tracker { return Tracker{self: self, turn: max(0, int(self))} }

func (t *Tracker) find(id kafka.BrokerID) *watch {
	at, has := slices.BinarySearchFunc(t.watches, id, func(w *watch, id kafka.BrokerID) int { return cmp.Compare(w.ID, id) })
	if !has {
		return nil
	}
	return t.watches[at]
}

// Meet takes the other members, in the order of their ids. The links of those that have changed are probed next.
func (t *Tracker) Meet(members []Member) {
	next := make([]*watch, len(members))
	for i, m := range members {
		w := t.find(m.ID)
		if w == nil || w.Epoch != m.Epoch {
			w = &watch{suspected: true}
		}
		w.suspected = w.suspected || w.Fenced != m.Fenced
		w.Member, next[i] = m, w
	}
	t.watches = next
}

// Suspect has a link probed next, because something else has failed on it. It reports whether that is news.
func (t *Tracker) Suspect(id kafka.BrokerID, now time.Time) bool {
	w := t.find(id)
	if w == nil || w.suspected || w.isGone(now) {
		return false
	}
	w.suspected = true
	return true
}

// SuspectAll does so for every link that has not passed a probe within ProbeEvery.
func (t *Tracker) SuspectAll(now time.Time) {
	for _, w := range t.watches {
		if now.Sub(w.passed) >= ProbeEvery {
			t.Suspect(w.ID, now)
		}
	}
}

// IsSettled reports whether no probe is due or under way that could change the state of a link to a live member.
func (t *Tracker) IsSettled(now time.Time) bool {
	return !slices.ContainsFunc(t.watches, func(w *watch) bool {
		return !w.Fenced && !w.own(t.self, now).State.IsBroken() && (w.suspected || !w.waiting.IsZero())
	})
}

// Due begins the probes of this moment.
func (t *Tracker) Due(now time.Time) (probes []Probe) {
	if len(t.watches) > 0 && now.Sub(t.turned) >= ProbeEvery-jitter {
		t.turn, t.turned = (t.turn+1)%len(t.watches), now
		t.watches[t.turn].suspected = true
	}
	for _, w := range t.watches {
		unsettled := (w.link(t.self, now).State != Sound || w.losses != 0) && !w.isGone(now)
		if !w.suspected && !unsettled || now.Sub(w.began) < ProbeEvery-jitter {
			continue
		}
		w.suspected, w.began = false, now
		if w.waiting.IsZero() {
			w.waiting = now
		}
		probes = append(probes, Probe{Member: w.Member, Began: now})
	}
	return probes
}

// Told takes the result of a probe.
func (t *Tracker) Told(p Probe, r Result, now time.Time) {
	w := t.find(p.ID)
	if w == nil || w.Epoch != p.Epoch {
		return
	}
	w.count(r.Link)
	switch {
	case p.Began.Before(w.passed):
	case r.Link.State == Sound:
		w.pass(p, r.Theirs, now)
	default:
		w.failures, w.fault = w.failures+1, r.Link
		if w.failures == 1 && !w.Fenced && t.failing() >= 2 { // the fault may be here, and the other links have it too
			t.SuspectAll(now)
		}
	}
}

// failing counts the live members whose last probe has failed.
func (t *Tracker) failing() (n int) {
	for _, w := range t.watches {
		if !w.Fenced && w.failures > 0 {
			n++
		}
	}
	return n
}

// Own is what this broker's own probes say of a link. The other end is told that, and not what it has said itself.
func (t *Tracker) Own(id kafka.BrokerID, now time.Time) Link {
	if w := t.find(id); w != nil {
		return w.own(t.self, now)
	}
	return Link{From: t.self, To: id, State: Doubtful}
}

// Links are those worth telling, the broken ones first: each that is not sound, and each to a fenced member. So a sound link says
// that a fenced member runs.
func (t *Tracker) Links(now time.Time) (list []Link) {
	for _, w := range t.watches {
		if l := w.link(t.self, now); l.State != Sound || w.Fenced {
			list = append(list, l)
		}
	}
	slices.SortStableFunc(list, func(a, b Link) int { return cmp.Compare(b.State, a.State) })
	return list
}

// count notes a result, also one that a later probe has overtaken.
func (w *watch) count(found Link) {
	w.losses <<= 1
	if found.State == LosesLargePackets {
		w.losses |= 1
	}
	switch lost := bits.OnesCount8(w.losses); {
	case lost >= lossesMin && found.State == LosesLargePackets:
		w.lossy = found
	case lost <= 1:
		w.lossy = Link{}
	}
}

func (w *watch) pass(p Probe, theirs Link, now time.Time) {
	w.passed, w.took, w.theirs = p.Began, now.Sub(p.Began), theirs
	w.waiting, w.failures = time.Time{}, 0
	if w.began.After(p.Began) {
		w.waiting = w.began
	}
}

func (w *watch) isBroken(now time.Time) bool {
	return w.failures >= failuresMin && now.Sub(w.waiting) >= brokenAfter-jitter
}

// isGone reports whether the member is fenced and takes no connections. It is probed only in its turn, and when it has changed.
func (w *watch) isGone(now time.Time) bool {
	return w.Fenced && w.isBroken(now) && w.fault.State == NoConnection
}

func (w *watch) own(self kafka.BrokerID, now time.Time) Link {
	overdue := !w.waiting.IsZero() && now.Sub(w.waiting) >= max(ProbeEvery-jitter, 2*w.took)
	switch {
	case w.isBroken(now):
		return w.fault
	case w.lossy.State.IsBroken():
		return w.lossy
	case w.passed.IsZero(), w.failures > 0, overdue:
		return Link{From: self, To: w.ID, State: Doubtful}
	}
	return Link{From: self, To: w.ID}
}

func (w *watch) link(self kafka.BrokerID, now time.Time) Link {
	own := w.own(self, now)
	if !own.State.IsBroken() && w.theirs.State.IsBroken() {
		return w.theirs
	}
	return own
}
