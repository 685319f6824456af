package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// twinsMax is how many sessions registration waits for when a broker of the same id
// seems to live: the one before this one may not be known as dead yet. If one controller
// has not fenced it for so long, it has heard it.
const twinsMax = 3

// registerPause is how long registration waits before it tries again.
const registerPause = 100 * time.Millisecond

// Register tells the controller that this incarnation is here, and waits until the
// partitions here are what the metadata said at that moment, or later. It tries until
// ctx ends, except where the controller refuses this broker.
func (l *Lifecycle) Register(ctx context.Context) (kafka.BrokerEpoch, error) {
	reply, err := l.register(ctx)
	if err != nil {
		return -1, fmt.Errorf("register broker %d: %w", l.self, err)
	}
	l.epoch.Store(int64(reply.BrokerEpoch))
	return reply.BrokerEpoch, nil
}

func (l *Lifecycle) register(ctx context.Context) (controller.Reply, error) {
	var refused time.Time // first: before that there may have been no quorum for long
	term := kafka.NoLeaderEpoch
	for {
		asked := l.o.Env.Clock.Now()
		reply, err := l.o.Quorum.Submit(ctx, l.o.Registration)
		now := l.o.Env.Clock.Now()
		was := term
		term = l.o.Quorum.Describe().Term
		if !refused.IsZero() && (term != was || now.Sub(asked) > l.o.Settings().SessionTimeout) {
			refused = now // nobody could end the old session meanwhile, or a new controller has given it a fresh one
		}
		if !errors.Is(err, kafka.ErrDuplicateBrokerRegistration) || !refused.IsZero() && now.Sub(refused) > twinsMax*l.o.Settings().SessionTimeout {
			return reply, err
		}
		if refused.IsZero() {
			l.o.Log.Warn("registration was refused; trying again for a while", "error", err)
			refused = now
		}
		if !l.pause(ctx, registerPause, nil) {
			return reply, errors.Join(context.Cause(ctx), err)
		}
	}
}

// runHeartbeats says that this broker lives until ctx ends.
func (l *Lifecycle) runHeartbeats(ctx context.Context) {
	alone := l.o.Env.Clock.AfterFunc(l.o.Settings().SessionTimeout, func() { l.isolate(true) })
	defer alone.Stop()
	pulse := NewHeartbeater(l.self)
	last := lastController{leader: kafka.NoBroker}
	for {
		if left := l.left.Swap(nil); left != nil {
			l.contact(alone, left.leader, left.sent)
		}
		if l.Epoch() >= 0 && !l.leaving.Load() && !l.diskHangs() { // whoever leaves or hangs says so itself
			sent := l.o.Env.Clock.Now()
			leader := last.target(l.o.Quorum.Leader(), sent)
			if to, ask := pulse.Target(leader); to != kafka.NoBroker && (!ask || l.hearsLeader(ctx, to)) {
				_, err := l.beat(ctx, to, false)
				if pulse.RecordResult(leader, err); err == nil {
					l.contact(alone, leader, sent)
				}
				if err != nil || leader == l.self {
					last.leader = kafka.NoBroker
				}
			}
		}
		if !l.pause(ctx, l.o.Settings().HeartbeatInterval, l.kick) {
			return
		}
	}
}

// beaten is a heartbeat that was answered.
type beaten struct {
	leader kafka.BrokerID
	sent   time.Time
}

// contact notes that the controller has answered what was sent at a time.
func (l *Lifecycle) contact(alone clock.Timer, leader kafka.BrokerID, sent time.Time) {
	if leader == l.self {
		sent = l.majorityHeard(sent)
	}
	left := l.o.Settings().SessionTimeout - l.o.Env.Clock.Since(sent)
	alone.Reset(max(0, left))
	if left > 0 {
		l.isolate(false)
	}
}

// majorityHeard is LastMajorityContact of this node.
func (l *Lifecycle) majorityHeard(now time.Time) time.Time {
	return LastMajorityContact(l.self, l.o.Quorum.Describe().Voters, l.o.Quorum.Heard, now)
}

// hears reports whether the node answers at all.
func (l *Lifecycle) hears(ctx context.Context, node kafka.BrokerID, within time.Duration) bool {
	ctx, cancel := clock.Within(ctx, l.o.Env.Clock, within)
	defer cancel()
	probe, answer := l.smallProbe()
	return l.o.Peers.Do(ctx, node, wire.KeyFoundingProbe, probe, answer) == nil
}

func (l *Lifecycle) smallProbe() (request, response wire.Message) {
	probe, answer := wire.NewFoundingProbeRequest(), wire.NewFoundingProbeResponse()
	probe.State.BrokerID = int32(l.self)
	return &probe, &answer
}

func (l *Lifecycle) hearsLeader(ctx context.Context, leader kafka.BrokerID) bool {
	ctx, cancel := l.whileLeading(ctx, leader)
	defer cancel()
	probe, answer := l.smallProbe()
	return l.o.Peers.Beat(ctx, leader, wire.KeyFoundingProbe, probe, answer) == nil
}

// patience is HeartbeatTimeout by the settings of the moment.
func (l *Lifecycle) patience() time.Duration {
	return HeartbeatTimeout(l.o.Settings().SessionTimeout, l.o.Settings().HeartbeatInterval)
}

// isolate tells whether the session of this broker may have ended. The timer of the session
// and a heartbeat's answer can come in the same moment: what was told last is what is true.
func (l *Lifecycle) isolate(isolated bool) {
	l.telling.Lock()
	defer l.telling.Unlock()
	if isolated && IsAlone(l.o.Quorum.Image(), l.self) || l.isolated.Swap(isolated) == isolated {
		return
	}
	if isolated {
		l.o.Log.Warn("no contact with the controller for a whole session: other brokers may have taken over this broker's partitions",
			"session", l.o.Settings().SessionTimeout)
	} else {
		l.o.Log.Info("contact with the controller is back")
	}
	l.o.Isolated(isolated)
}

// errNoLeader: nobody leads the quorum, as far as is known here.
var errNoLeader = errors.New("no leader of the metadata quorum is known")

// heartbeat is that of this moment.
func (l *Lifecycle) heartbeat(leave bool) controller.Heartbeat {
	return controller.Heartbeat{Broker: l.self, Epoch: l.Epoch(), Applied: l.o.Applied(), WantShutdown: leave || l.o.Stopped()}
}

// beat sends one heartbeat to who leads, and to whom that one names instead.
func (l *Lifecycle) beat(ctx context.Context, leader kafka.BrokerID, leave bool) (controller.HeartbeatResult, error) {
	heartbeat := l.heartbeat(leave)
	for r := (HeartbeatRoute{To: leader}); r.To != kafka.NoBroker; {
		a := l.beatTo(ctx, r.To, heartbeat)
		if !r.Follow(a.Hint) {
			return a.Result, l.judge(a.Err)
		}
	}
	return controller.HeartbeatResult{Fenced: true}, errNoLeader
}

// beatTo sends it to one node.
func (l *Lifecycle) beatTo(ctx context.Context, leader kafka.BrokerID, h controller.Heartbeat) Heard {
	ctx, cancel := l.whileLeading(ctx, leader)
	defer cancel()
	request := wire.NewReportHeartbeatRequest()
	request.BrokerID, request.BrokerEpoch, request.MetadataOffset = int32(h.Broker), int64(h.Epoch), int64(h.Applied)
	request.WantFence, request.WantShutdown, request.DiskFull = h.WantFence, h.WantShutdown, l.o.DiskFull()
	l.Delays.fillRequest(&request)
	l.Detours.fillRequest(&request)
	if leader == l.self {
		l.clocks.exchangeLocally(request)
		l.Delays.recordReport(&request)
		l.Detours.handleYieldRequests(l.Detours.recordReport(&request))
		return l.hear(ctx, h, request.DiskFull)
	}
	response, sent := wire.NewReportHeartbeatResponse(), l.clocks.fillRequest(&request)
	if err := l.o.Peers.Beat(ctx, leader, wire.KeyReportHeartbeat, &request, &response); err != nil {
		return notHeard(kafka.NoBroker, err)
	}
	l.clocks.applyResponse(&response, sent)
	l.Detours.handleYieldRequests(response.Asked)
	return Heard{controller.HeartbeatResult{Fenced: response.IsFenced, CaughtUp: response.IsCaughtUp, MayShutDown: response.MayShutDown},
		kafka.BrokerID(response.LeaderID), failure(response.ErrorCode, response.ErrorMessage)}
}

// failure is the error that an answer carries.
func failure(code int16, message *string) error {
	switch {
	case code == int16(kafka.ErrNone):
		return nil
	case message == nil:
		return kafka.ErrorCode(code)
	}
	return fmt.Errorf("%s: %w", *message, kafka.ErrorCode(code))
}

// judge ends this incarnation when the controller knows another one.
func (l *Lifecycle) judge(err error) error {
	if !errors.Is(err, kafka.ErrStaleBrokerEpoch) && !errors.Is(err, kafka.ErrBrokerIDNotRegistered) {
		return err
	}
	if b := l.o.Quorum.Image().Broker(l.self); b != nil && b.Epoch > l.Epoch() {
		l.fail(fmt.Errorf("another process has registered as broker %d: two brokers have this id, or a copy of this directory was started", l.self))
	}
	return err
}

// Leave is a controlled shutdown: leaderships move, and the broker leaves the ISRs.
// It returns when this broker may stop, or when ctx ends, or when the quorum does not
// answer; the error says what was not waited for.
func (l *Lifecycle) Leave(ctx context.Context) error {
	if l.Epoch() < 0 || IsAlone(l.o.Quorum.Image(), l.self) {
		return nil
	}
	l.leaving.Store(true)
	farewell := NewControlledShutdown(l.o.Env.Clock.Now())
	for {
		last := &beaten{leader: l.o.Quorum.Leader(), sent: l.o.Env.Clock.Now()}
		result, err := l.beat(ctx, last.leader, true)
		if err == nil {
			l.left.Store(last) // it still leads what nobody else can, and must not take itself for cut off
		}
		now := l.o.Env.Clock.Now()
		majority := now
		if l.o.Quorum.Leader() == l.self {
			majority = l.majorityHeard(now)
		}
		again, over, why := farewell.HandleReply(result, err, now, majority)
		switch {
		case why != nil:
			return fmt.Errorf("controlled shutdown: %w", why)
		case over:
			return nil
		}
		if !l.pause(ctx, again, nil) {
			return fmt.Errorf("controlled shutdown: leaders have not moved in time: %w", errors.Join(context.Cause(ctx), err))
		}
	}
}
