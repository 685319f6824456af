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

// beforeGrace is how long whoever led before has to say that it lives: two heartbeats. It
// may have lost the quorum because others were gone, and not by its own silence.
const beforeGrace = 500 * time.Millisecond

// sessionLook is how often sessions are looked at.
const sessionLook = 50 * time.Millisecond

// Sessions are when each broker was last heard of, by the one who leads the quorum. They
// decide whose session is over and do nothing themselves. The time is given, and there is
// no lock.
type Sessions struct {
	leading bool
	// since is the earliest moment from which silence counts: leading began then, or this
	// node was itself held up until then.
	since  time.Time
	led    time.Time // when leading began
	looked time.Time
	last   map[kafka.BrokerID]Contact
	// before is who led before this node, and until when it was heard: an election and a
	// fresh session must not add up for the one whose silence caused it.
	before      kafka.BrokerID
	beforeHeard time.Time
}

// Contact is the last that was heard of a broker.
type Contact struct {
	Epoch   kafka.BrokerEpoch
	At      time.Time
	Applied kafka.Offset // metadata that it had applied
	Full    bool         // it refused writes for want of space
}

// Silent is a broker whose session is over.
type Silent struct {
	Broker *meta.Broker
	For    time.Duration
}

// NewSessions are those of a node that does not lead.
func NewSessions() Sessions {
	return Sessions{last: map[kafka.BrokerID]Contact{}, before: kafka.NoBroker}
}

// Led begins or ends the leadership of this node. heard is when the member of a node was
// heard last, the zero time when that is not known.
func (s *Sessions) Led(leading bool, now time.Time, heard func(kafka.BrokerID) time.Time) {
	s.leading, s.since, s.led, s.looked, s.beforeHeard = leading, now, now, now, time.Time{}
	if leading && s.before != kafka.NoBroker {
		s.beforeHeard = heard(s.before)
	}
	clear(s.last)
}

// Leads reports whether this node does.
func (s *Sessions) Leads() bool { return s.leading }

// Note takes a contact down. False: this node does not lead.
func (s *Sessions) Note(id kafka.BrokerID, c Contact) bool {
	if s.leading && c.Epoch >= s.last[id].Epoch {
		s.last[id] = c
	}
	return s.leading
}

// Over lists the brokers that have been silent for longer than limit, where this node
// leads. Where nobody has looked for long, this node itself did nothing, and nobody is late
// by that. Looked is called when something was done about them. leader is who leads as far as
// the quorum's member here knows.
func (s *Sessions) Over(image *meta.Image, self, leader kafka.BrokerID, now time.Time, limit time.Duration) (over []Silent) {
	if !s.leading && leader != self && leader != kafka.NoBroker {
		s.before = leader
	}
	if now.Sub(s.looked) > max(limit/4, 4*sessionLook) {
		s.since, s.beforeHeard = now, time.Time{}
	}
	s.looked = now
	if !s.leading {
		return nil
	}
	for _, b := range image.Brokers() {
		if b.Fenced || b.ID == self {
			continue
		}
		if s.IsOver(b, now, limit) {
			over = append(over, Silent{b, s.silence(b, now)})
		}
	}
	return over
}

// Looked notes until when this node was busy with the sessions.
func (s *Sessions) Looked(now time.Time) { s.looked = now }

// IsOver reports whether an incarnation has been silent for longer than limit.
func (s *Sessions) IsOver(b *meta.Broker, now time.Time, limit time.Duration) bool {
	return s.silence(b, now) > limit
}

// silence is how long nothing was heard of an incarnation.
func (s *Sessions) silence(b *meta.Broker, now time.Time) time.Duration {
	from := s.since
	if b.ID == s.before && !s.beforeHeard.IsZero() && now.Sub(s.since) >= beforeGrace {
		from = s.beforeHeard
	}
	if c, ok := s.last[b.ID]; ok && c.Epoch == b.Epoch && c.At.After(from) {
		from = c.At
	}
	return now.Sub(from)
}

// Unheard is how long nothing was heard of a broker, whichever incarnation.
func (s *Sessions) Unheard(id kafka.BrokerID, now time.Time) time.Duration {
	from := s.led
	if c := s.last[id]; c.At.After(from) {
		from = c.At
	}
	return now.Sub(from)
}

// Mute is how long a broker is silent that is not waited for when another one leaves.
func Mute(interval time.Duration) time.Duration { return max(4*interval, time.Second) }

// HaveApplied reports whether every live broker but one has told that it has applied the
// offset: who leaves moves its leaders first, and the clients of the others would find a broker
// that is gone. Those that are silent since a moment are not waited for.
func (s *Sessions) HaveApplied(image *meta.Image, offset kafka.Offset, but kafka.BrokerID, silent time.Time) bool {
	for _, b := range image.Brokers() {
		if b.ID == but || b.Fenced {
			continue
		}
		c, ok := s.last[b.ID]
		if mute := s.since.Before(silent) && c.At.Before(silent); !mute && (!ok || c.Epoch != b.Epoch || c.Applied < offset) {
			return false
		}
	}
	return true
}

// Full lists the live brokers that refuse writes for want of space. What one that is gone
// said last does not count.
func (s *Sessions) Full(image *meta.Image) (ids []kafka.BrokerID) {
	for id, c := range s.last {
		if b := image.Broker(id); c.Full && b.IsLive() && b.Epoch == c.Epoch {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// Heard is what a heartbeat is answered.
type Heard struct {
	Result controller.HeartbeatResult
	Hint   kafka.BrokerID // who leads instead; NoBroker: not known, or this node does
	Err    error
}

// notHeard answers a heartbeat that came to nothing.
func notHeard(hint kafka.BrokerID, err error) Heard {
	return Heard{controller.HeartbeatResult{Fenced: true}, hint, err}
}

// Hear takes a heartbeat. Where it changes nothing, or this node does not lead, its answer is
// known; else the controller has to decide, and Decided answers. full: the disk of who sent it
// is. leader is who leads as far as the quorum's member here knows.
func (s *Sessions) Hear(image *meta.Image, leader kafka.BrokerID, h controller.Heartbeat, full bool, now time.Time) (a Heard, known bool) {
	if !s.Note(h.Broker, Contact{Epoch: h.Epoch, At: now, Applied: h.Applied, Full: full}) {
		return notHeard(leader, kafka.ErrNotController), true
	}
	same, known := unchanged(image, h)
	return Heard{Result: same, Hint: kafka.NoBroker}, known
}

// Decided answers a heartbeat on which the controller has decided. Brokers that are silent since
// a moment are not waited for when this one leaves.
func (s *Sessions) Decided(image *meta.Image, h controller.Heartbeat, reply controller.Reply, err error, silent time.Time) Heard {
	if other, moved := errors.AsType[*quorum.NotLeaderError](err); moved {
		return notHeard(other.Leader, kafka.ErrNotController)
	}
	if err != nil {
		return notHeard(kafka.NoBroker, err)
	}
	a := Heard{Result: reply.Heartbeat, Hint: kafka.NoBroker}
	a.Result.MayShutDown = a.Result.MayShutDown && s.HaveApplied(image, reply.Offset, h.Broker, silent)
	return a
}

// unchanged answers a heartbeat that changes nothing: the metadata log has nothing to do
// with it. False: the controller has to decide.
func unchanged(image *meta.Image, h controller.Heartbeat) (controller.HeartbeatResult, bool) {
	b := image.Broker(h.Broker)
	if b == nil || b.Epoch != h.Epoch || b.Fenced || h.WantFence || h.WantShutdown {
		return controller.HeartbeatResult{}, false
	}
	return controller.HeartbeatResult{CaughtUp: h.Applied >= kafka.Offset(b.Epoch)}, true
}
