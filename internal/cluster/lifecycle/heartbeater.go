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

// Heartbeater decides where a broker sends its next heartbeat, and whether the connection must be tested first. It
// does no I/O and is not safe for concurrent use.
type Heartbeater struct {
	self         kafka.BrokerID
	unresponsive kafka.BrokerID // unresponsive is the controller that did not reply to the last heartbeat, or NoBroker.
}

// NewHeartbeater returns the Heartbeater of a broker that has not sent a heartbeat yet.
func NewHeartbeater(self kafka.BrokerID) Heartbeater {
	return Heartbeater{self: self, unresponsive: kafka.NoBroker}
}

// Target returns the node to which the next heartbeat goes, or NoBroker for none. `leader` is the active controller
// as far as this node knows. If `ask` is true, the last heartbeat to that controller failed, and the controller
// must first reply to a probe. Otherwise, over a link that works in only one direction, heartbeats would keep alive
// the session of a broker that receives nothing.
func (p *Heartbeater) Target(leader kafka.BrokerID) (to kafka.BrokerID, ask bool) {
	return leader, leader != kafka.NoBroker && leader == p.unresponsive
}

// RecordResult records whether the heartbeat to the controller `leader` succeeded.
func (p *Heartbeater) RecordResult(leader kafka.BrokerID, err error) {
	p.unresponsive = kafka.NoBroker
	if err != nil && leader != p.self {
		p.unresponsive = leader
	}
}

// lastControllerTTL is how long heartbeats still go to the last known controller when the local quorum member knows
// of none. It is slightly longer than a voter that is sent no entries waits before it pulls them.
const lastControllerTTL = 6 * time.Second

// lastController remembers the controller that has replied to every heartbeat since it was last known to be active.
// It is needed because the local voter considers a controller gone if that controller cannot connect to it, even
// though the controller is still active.
type lastController struct {
	leader kafka.BrokerID
	known  time.Time
}

// target returns the node to which the next heartbeat goes. That is `leader`, the active controller according to
// the local quorum member, if it is known. Otherwise it is the last known controller, for up to lastControllerTTL,
// and then NoBroker.
func (a *lastController) target(leader kafka.BrokerID, now time.Time) kafka.BrokerID {
	if leader != kafka.NoBroker {
		a.leader, a.known = leader, now
	}
	if now.Sub(a.known) > lastControllerTTL {
		return kafka.NoBroker
	}
	return a.leader
}

// HeartbeatRoute tracks the destination of one heartbeat. The heartbeat goes to the presumed controller, and
// follows at most one redirect to another node.
type HeartbeatRoute struct {
	To        kafka.BrokerID // To is the node to try next, or NoBroker if no controller was found.
	redirects int
}

// Follow handles a reply's redirect to the controller `hint`, which is NoBroker if the reply has no redirect. It
// reports whether To has changed. A second redirect sets To to NoBroker.
func (r *HeartbeatRoute) Follow(hint kafka.BrokerID) bool {
	if hint == kafka.NoBroker || hint == r.To {
		return false
	}
	r.To = hint
	if r.redirects++; r.redirects > 1 {
		r.To = kafka.NoBroker
	}
	return true
}

// HeartbeatTimeout returns how long to wait at a time for a controller that does not reply. It is a fraction of the
// session timeout, because the next heartbeat may have to go to a new controller.
func HeartbeatTimeout(session, interval time.Duration) time.Duration { return max(session/8, interval) }

// LastMajorityContact returns the latest time since which the controller `self` has had contact with a majority of
// the voters, including itself. A controller without recent contact may have been replaced.
func LastMajorityContact(self kafka.BrokerID, voters []quorum.Replica, heard func(kafka.BrokerID) time.Time, now time.Time) time.Time {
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

// NeedsHeartbeatNow reports whether the metadata shows the broker `self` as fenced, in which case the broker should
// send a heartbeat immediately.
func NeedsHeartbeatNow(image *meta.Image, self kafka.BrokerID) bool {
	b := image.Broker(self)
	return b != nil && b.Fenced
}

// HasPendingShutdown reports whether any broker is in controlled shutdown. Such a broker waits until all other
// brokers have reported that they applied the new metadata.
func HasPendingShutdown(image *meta.Image) bool {
	return slices.ContainsFunc(image.Brokers(), func(b *meta.Broker) bool { return b.ShuttingDown && !b.Fenced })
}

// IsAlone reports whether all other brokers are fenced, so that none could take over from the broker `self`.
func IsAlone(image *meta.Image, self kafka.BrokerID) bool {
	return !slices.ContainsFunc(image.Brokers(), func(b *meta.Broker) bool { return b.ID != self && !b.Fenced })
}

const (
	// shutdownPollInterval is how often a broker in controlled shutdown asks the controller whether it may stop.
	shutdownPollInterval = 20 * time.Millisecond
	// shutdownReplyTimeout is how long a broker in controlled shutdown keeps trying while no controller replies.
	// Without a controller, no other broker can take over anyway.
	shutdownReplyTimeout = 1500 * time.Millisecond
)

// ControlledShutdown is the broker's side of a controlled shutdown, during which its heartbeats ask the controller
// for permission to stop.
type ControlledShutdown struct {
	lastReply time.Time // lastReply is when the controller last replied to a heartbeat.
}

// NewControlledShutdown returns the state of a controlled shutdown that begins at `now`.
func NewControlledShutdown(now time.Time) ControlledShutdown {
	return ControlledShutdown{lastReply: now}
}

// HandleReply evaluates the reply to a shutdown heartbeat, or its error. `majority` is LastMajorityContact if this
// broker is the active controller, and `now` otherwise. If `over` is true, the broker stops, and a non-nil `why`
// explains why it stops without permission. Otherwise the broker sends the next heartbeat after the delay `again`.
func (f *ControlledShutdown) HandleReply(a controller.HeartbeatResult, err error, now, majority time.Time) (again time.Duration,
	over bool, why error) {
	switch {
	case err == nil && a.MayShutDown:
		return 0, true, nil
	case err == nil && now.Sub(majority) > shutdownReplyTimeout:
		return 0, true, errNoLeader // This controller has lost contact with the majority of the voters.
	case err == nil:
		f.lastReply = now
	case errors.Is(err, kafka.ErrStaleBrokerEpoch), errors.Is(err, kafka.ErrUnsupportedVersion),
		now.Sub(f.lastReply) > shutdownReplyTimeout:
		return 0, true, err
	}
	return shutdownPollInterval, false, nil
}
