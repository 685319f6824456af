package reach

import (
	"cmp"
	"math/bits"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// ProbeEvery is the interval of the routine probes, which visit the links in rotation. It is also the minimum
	// interval between two probes of the same link.
	ProbeEvery = time.Second
	// A link is broken once no probe has succeeded for brokenAfter, and at least failuresMin probes have failed.
	// Probes overlap and each has its own connection, so a link with 10 % packet loss still passes one in time. A
	// frozen broker is fenced before its links count as broken.
	brokenAfter = 4 * time.Second
	failuresMin = 2
	// lossesMin is how many of the last eight probes must have lost their large message for the link to count as
	// broken. The link recovers when at most one of the eight has. The rule is needed because a link that loses
	// most large packets passes an occasional probe, although no replica can keep up over it.
	lossesMin = 4
	// jitter is the tolerance for a timer that fires slightly less than ProbeEvery after the previous probe began.
	jitter = ProbeEvery / 10
)

// Member is another broker, as recorded in the metadata.
type Member struct {
	ID     kafka.BrokerID
	Epoch  kafka.BrokerEpoch
	Fenced bool
}

// Probe identifies one attempt to test the link to a member.
type Probe struct {
	Member
	Began time.Time
}

// Result is the outcome of a link probe.
type Result struct {
	Link Link
	// Theirs is the link's state according to the other broker's own probes. It is valid only if this probe
	// succeeded.
	Theirs Link
}

// Tracker holds the state of one broker's links to the other members, and schedules their probes. It is not safe
// for concurrent use.
type Tracker struct {
	self    kafka.BrokerID
	tracked []*trackedLink // tracked is sorted by broker id.
	turn    int
	turned  time.Time
}

// trackedLink holds the probe history of the link to one incarnation (broker epoch) of another broker.
type trackedLink struct {
	Member
	suspected    bool
	began        time.Time // began is when the last probe began.
	lastPassed   time.Time // lastPassed is when the last successful probe began, or zero if none has succeeded.
	took         time.Duration
	pendingSince time.Time // pendingSince is when the first probe after the last successful one began, or zero if there is none.
	failures     int       // failures counts the failed probes since the last successful one.
	fault        Link      // fault is the result of the last failed probe.
	theirs       Link
	losses       uint8 // losses has one bit for each of the last eight probes, set if the probe lost a large message.
	// lossy is the result of the last probe that lost a large message, while too many probes do so. Otherwise it is
	// the zero Link, which is Healthy.
	lossy Link
}

// NewTracker returns a Tracker for the broker `self` that has no links yet.
func NewTracker(self kafka.BrokerID) Tracker { return Tracker{self: self, turn: max(0, int(self))} }

func (t *Tracker) find(id kafka.BrokerID) *trackedLink {
	at, has := slices.BinarySearchFunc(t.tracked, id, func(w *trackedLink, id kafka.BrokerID) int { return cmp.Compare(w.ID, id) })
	if !has {
		return nil
	}
	return t.tracked[at]
}

// SetMembers replaces the list of other members, which must be sorted by id. Links to members that are new, have
// restarted, or were fenced or unfenced are probed next.
func (t *Tracker) SetMembers(members []Member) {
	next := make([]*trackedLink, len(members))
	for i, m := range members {
		w := t.find(m.ID)
		if w == nil || w.Epoch != m.Epoch {
			w = &trackedLink{suspected: true}
		}
		w.suspected = w.suspected || w.Fenced != m.Fenced
		w.Member, next[i] = m, w
	}
	t.tracked = next
}

// Suspect schedules an early probe of the link to broker `id`, because other traffic on the link has failed. It
// reports whether it scheduled a probe that was not already scheduled.
func (t *Tracker) Suspect(id kafka.BrokerID, now time.Time) bool {
	w := t.find(id)
	if w == nil || w.suspected || w.isDown(now) {
		return false
	}
	w.suspected = true
	return true
}

// SuspectAll schedules an early probe of every link that has not passed a probe within ProbeEvery.
func (t *Tracker) SuspectAll(now time.Time) {
	for _, w := range t.tracked {
		if now.Sub(w.lastPassed) >= ProbeEvery {
			t.Suspect(w.ID, now)
		}
	}
}

// IsSettled reports whether no probe is due or running that could change the state of a link to a live member.
func (t *Tracker) IsSettled(now time.Time) bool {
	return !slices.ContainsFunc(t.tracked, func(w *trackedLink) bool {
		return !w.Fenced && !w.own(t.self, now).State.IsBroken() && (w.suspected || !w.pendingSince.IsZero())
	})
}

// Due returns the probes that the caller must start now, and records them as started.
func (t *Tracker) Due(now time.Time) (probes []Probe) {
	if len(t.tracked) > 0 && now.Sub(t.turned) >= ProbeEvery-jitter {
		t.turn, t.turned = (t.turn+1)%len(t.tracked), now
		t.tracked[t.turn].suspected = true
	}
	for _, w := range t.tracked {
		unsettled := (w.link(t.self, now).State != Healthy || w.losses != 0) && !w.isDown(now)
		if !w.suspected && !unsettled || now.Sub(w.began) < ProbeEvery-jitter {
			continue
		}
		w.suspected, w.began = false, now
		if w.pendingSince.IsZero() {
			w.pendingSince = now
		}
		probes = append(probes, Probe{Member: w.Member, Began: now})
	}
	return probes
}

// RecordResult updates a link's state with the result of the probe `p`.
func (t *Tracker) RecordResult(p Probe, r Result, now time.Time) {
	w := t.find(p.ID)
	if w == nil || w.Epoch != p.Epoch {
		return
	}
	w.recordLoss(r.Link)
	switch {
	case p.Began.Before(w.lastPassed):
	case r.Link.State == Healthy:
		w.recordSuccess(p, r.Theirs, now)
	default:
		w.failures, w.fault = w.failures+1, r.Link
		// Several links are failing, so the fault may be local and affect the other links too.
		if w.failures == 1 && !w.Fenced && t.failing() >= 2 {
			t.SuspectAll(now)
		}
	}
}

// failing returns the number of unfenced members whose last probe failed.
func (t *Tracker) failing() (n int) {
	for _, w := range t.tracked {
		if !w.Fenced && w.failures > 0 {
			n++
		}
	}
	return n
}

// Own returns the state of the link to broker `id` according to this broker's own probes only. This is the state
// that is sent to the other end, so that the other broker's findings are not echoed back to it.
func (t *Tracker) Own(id kafka.BrokerID, now time.Time) Link {
	if w := t.find(id); w != nil {
		return w.own(t.self, now)
	}
	return Link{From: t.self, To: id, State: Unverified}
}

// Links returns the links to report, broken links first: every link that is not Healthy, and every link to a fenced
// member. A Healthy link in the list therefore shows that a fenced member is running.
func (t *Tracker) Links(now time.Time) (list []Link) {
	for _, w := range t.tracked {
		if l := w.link(t.self, now); l.State != Healthy || w.Fenced {
			list = append(list, l)
		}
	}
	slices.SortStableFunc(list, func(a, b Link) int { return cmp.Compare(b.State, a.State) })
	return list
}

// recordLoss records whether a probe lost its large message, even if a later probe has already completed.
func (w *trackedLink) recordLoss(found Link) {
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

func (w *trackedLink) recordSuccess(p Probe, theirs Link, now time.Time) {
	w.lastPassed, w.took, w.theirs = p.Began, now.Sub(p.Began), theirs
	w.pendingSince, w.failures = time.Time{}, 0
	if w.began.After(p.Began) {
		w.pendingSince = w.began
	}
}

func (w *trackedLink) isBroken(now time.Time) bool {
	return w.failures >= failuresMin && now.Sub(w.pendingSince) >= brokenAfter-jitter
}

// isDown reports whether the member is fenced and accepts no connections. Such a member is probed only in the
// routine rotation, and when its metadata changes.
func (w *trackedLink) isDown(now time.Time) bool {
	return w.Fenced && w.isBroken(now) && w.fault.State == NoConnection
}

func (w *trackedLink) own(self kafka.BrokerID, now time.Time) Link {
	overdue := !w.pendingSince.IsZero() && now.Sub(w.pendingSince) >= max(ProbeEvery-jitter, 2*w.took)
	switch {
	case w.isBroken(now):
		return w.fault
	case w.lossy.State.IsBroken():
		return w.lossy
	case w.lastPassed.IsZero(), w.failures > 0, overdue:
		return Link{From: self, To: w.ID, State: Unverified}
	}
	return Link{From: self, To: w.ID}
}

func (w *trackedLink) link(self kafka.BrokerID, now time.Time) Link {
	own := w.own(self, now)
	if !own.State.IsBroken() && w.theirs.State.IsBroken() {
		return w.theirs
	}
	return own
}
