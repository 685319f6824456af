package lifecycle

import (
	"errors"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/protocol/kafka"
)

// Pulse is how a broker says that it lives: to whom its heartbeats go, and for how long it
// may take itself for one that is heard. It decides and does nothing itself. It has no lock.
type Pulse struct {
	self    kafka.BrokerID
	unheard kafka.BrokerID // did not answer the last heartbeat
}

// NewPulse is that of a broker that has sent nothing yet.
func NewPulse(self kafka.BrokerID) Pulse { return Pulse{self: self, unheard: kafka.NoBroker} }

// Whom says to whom the next heartbeat goes, NoBroker: to nobody. leader is who leads as far
// as is known here. ask: only if that one answers a question first. Where nothing comes from
// there, heartbeats might still arrive, and would keep a session alive of which this broker
// hears nothing.
func (p *Pulse) Whom(leader kafka.BrokerID) (to kafka.BrokerID, ask bool) {
	return leader, leader != kafka.NoBroker && leader == p.unheard
}

// Told notes what became of a heartbeat that was meant for a leader.
func (p *Pulse) Told(leader kafka.BrokerID, err error) {
	p.unheard = kafka.NoBroker
	if err != nil && leader != p.self {
		p.unheard = leader
	}
}

// unledMax is a little longer than a voter to which nobody sends entries waits before it pulls them.
const unledMax = 6 * time.Second

// answered is the controller that has answered every heartbeat since it was last known to lead. One that cannot connect to this
// voter is taken for gone here, though it is not.
type answered struct {
	leader kafka.BrokerID
	known  time.Time
}

// or is whom the heartbeat of this moment is for, given who leads as far as the member here knows.
func (a *answered) or(leader kafka.BrokerID, now time.Time) kafka.BrokerID {
	if leader != kafka.NoBroker {
		a.leader, a.known = leader, now
	}
	if now.Sub(a.known) > unledMax {
		return kafka.NoBroker
	}
	return a.leader
}

// Round is one heartbeat on its way: it goes to whoever leads, and to whom that one names
// instead.
type Round struct {
	To    kafka.BrokerID // NoBroker: it has found no leader
	moves int
}

// Follow takes the answer's word on who leads instead, NoBroker where nobody does. True: the
// heartbeat goes on to To.
func (r *Round) Follow(hint kafka.BrokerID) bool {
	if hint == kafka.NoBroker || hint == r.To {
		return false
	}
	r.To = hint
	if r.moves++; r.moves > 1 {
		r.To = kafka.NoBroker
	}
	return true
}

// Patience is how long a leader that says nothing is waited for at a time: the next heartbeat may have another one to go to.
func Patience(session, interval time.Duration) time.Duration { return max(session/8, interval) }

// MajorityHeard is since when fewer than a majority of the voters were heard by who leads: a
// leader that only hears itself may have been replaced.
func MajorityHeard(self kafka.BrokerID, voters []quorum.Replica, heard func(kafka.BrokerID) time.Time, now time.Time) time.Time {
	if len(voters) == 0 {
		return now
	}
	var times []time.Time
	for _, v := range voters {
		at := now
		if v.Node != self {
			at = heard(v.Node)
		}
		times = append(times, at)
	}
	slices.SortFunc(times, func(a, b time.Time) int { return b.Compare(a) })
	return times[len(times)/2]
}

// IsUrgent reports whether a broker that sees an image had better send a heartbeat now: it is
// taken for dead.
func IsUrgent(image *meta.Image, self kafka.BrokerID) bool {
	b := image.Broker(self)
	return b != nil && b.Fenced
}

// IsAwaited reports whether somebody who leaves waits until every broker has come as far as an
// image, and says so.
func IsAwaited(image *meta.Image) bool {
	return slices.ContainsFunc(image.Brokers(), func(b *meta.Broker) bool { return b.ShuttingDown && !b.Fenced })
}

// IsAlone reports whether no other broker could take anything over.
func IsAlone(image *meta.Image, self kafka.BrokerID) bool {
	return !slices.ContainsFunc(image.Brokers(), func(b *meta.Broker) bool { return b.ID != self && !b.Fenced })
}

const (
	// leavePause is how often a broker that leaves asks whether it may go.
	leavePause = 20 * time.Millisecond
	// leaveAlone is how long it asks when nobody answers: then nobody can take over.
	leaveAlone = 1500 * time.Millisecond
)

// Farewell is a controlled shutdown: heartbeats that ask whether this broker may go.
type Farewell struct {
	heard time.Time // when one was answered last
}

// NewFarewell begins one.
func NewFarewell(now time.Time) Farewell { return Farewell{heard: now} }

// Judge takes an answer, or the lack of it. majority is MajorityHeard where this broker leads
// the quorum, and else now. over: the broker stops now; why says what it did not wait for. Else
// it asks again after so long.
func (f *Farewell) Judge(a controller.HeartbeatResult, err error, now, majority time.Time) (again time.Duration, over bool, why error) {
	switch {
	case err == nil && a.MayShutDown:
		return 0, true, nil
	case err == nil && now.Sub(majority) > leaveAlone:
		return 0, true, errNoLeader // it leads nobody any more
	case err == nil:
		f.heard = now
	case errors.Is(err, kafka.ErrStaleBrokerEpoch), errors.Is(err, kafka.ErrUnsupportedVersion), now.Sub(f.heard) > leaveAlone:
		return 0, true, err
	}
	return leavePause, false, nil
}
