package lifecycle

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/cluster/walltime"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// clocks implements the exchange of wall-clock time. Heartbeat requests carry each broker's clock reading to the
// controller, and heartbeat responses carry the median of all readings back.
type clocks struct {
	o  *Options
	mu struct {
		sync.Mutex
		readings walltime.Readings
	}
}

// fillRequest adds this broker's clock reading to a heartbeat request, and returns the time of the reading.
func (c *clocks) fillRequest(q *wire.ReportHeartbeatRequest) (sent time.Time) {
	if c.o.Time != nil {
		reading := c.o.Time.Read()
		q.ClockShown, q.ClockBelieved = int64(reading.Shown), int64(reading.Trusted)
		q.ClockHeld = int64(reading.Held)
	}
	return c.o.Env.Clock.Now()
}

// fillResponse runs on the controller. It records the sender's clock reading and adds the median of all clocks to
// the heartbeat response.
func (c *clocks) fillResponse(from kafka.BrokerID, q *wire.ReportHeartbeatRequest, out *wire.ReportHeartbeatResponse) {
	if q.ClockShown < 0 || q.ClockBelieved < 0 || c.o.Quorum.Leader() != c.o.Registration.ID {
		return
	}
	var live []kafka.BrokerID
	for _, b := range c.o.Quorum.Image().Brokers() {
		if b.IsLive() {
			live = append(live, b.ID)
		}
	}
	voters, session := len(c.o.Quorum.Describe().Voters), c.o.Settings().SessionTimeout
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.o.Env.Clock.Now()
	c.mu.readings.Add(from, walltime.Reading{Shown: kafka.Timestamp(q.ClockShown), Trusted: kafka.Timestamp(q.ClockBelieved),
		Held: kafka.Timestamp(q.ClockHeld)}, now)
	if m, ok := c.mu.readings.Median(live, voters, session, now); ok {
		out.TimeToJudge, out.TimeToStamp, out.TimeOfBroker = int64(m.Expiry), int64(m.Stamp), int32(m.Of)
		out.TimeHeld = int64(m.Held)
		return
	}
	if !q.OnlyClock || c.o.Time == nil {
		return
	}
	// A starting broker cannot wait for the readings of all live brokers: after a power cut, brokers that are down
	// count as live until their sessions expire.
	if from != c.o.Registration.ID { // Right after an election, this value is the median that the previous controller computed.
		out.TimeToStamp = int64(c.o.Time.Stamp(now))
	} else if m, ok := c.mu.readings.Median(nil, voters, session, now); ok {
		out.TimeToStamp = int64(m.Stamp)
	}
}

// applyResponse passes the cluster time in a heartbeat response, if there is any, to this broker's wall clock.
func (c *clocks) applyResponse(r *wire.ReportHeartbeatResponse, sent time.Time) {
	switch expiry, stamp := kafka.Timestamp(r.TimeToJudge), kafka.Timestamp(r.TimeToStamp); {
	case c.o.Time == nil || stamp < 0:
	case expiry < 0:
		c.o.Time.SetPeerStamp(stamp, sent)
	default:
		median := walltime.Median{Expiry: expiry, Held: kafka.Timestamp(r.TimeHeld), Stamp: stamp, Of: kafka.BrokerID(r.TimeOfBroker)}
		c.o.Time.SetMedian(median, sent)
	}
}

// exchangeLocally performs the clock exchange without a network request. It is used on the active controller
// itself.
func (c *clocks) exchangeLocally(q wire.ReportHeartbeatRequest) wire.ReportHeartbeatResponse {
	out := wire.NewReportHeartbeatResponse()
	sent := c.fillRequest(&q)
	c.fillResponse(c.o.Registration.ID, &q, &out)
	c.applyResponse(&out, sent)
	return out
}

// clockRetryDelay is how long a starting broker waits before it requests the cluster time again.
const clockRetryDelay = 10 * time.Millisecond

// AwaitClusterTime waits, for at most one session timeout, until this broker has received a time from the cluster.
// The broker needs that time before its first heartbeat, because opening logs and replicating both put timestamps
// on segments.
func (l *Lifecycle) AwaitClusterTime(ctx context.Context) {
	ctx, cancel := clock.Within(ctx, l.o.Env.Clock, l.o.Settings().SessionTimeout)
	defer cancel()
	for !l.requestClusterTime(ctx) {
		if !l.pause(ctx, clockRetryDelay, nil) {
			l.o.Log.Warn("no other broker has told the time: this broker goes by its own clock until one does")
			return
		}
	}
}

func (l *Lifecycle) requestClusterTime(ctx context.Context) (received bool) {
	q, out := wire.NewReportHeartbeatRequest(), wire.NewReportHeartbeatResponse()
	q.BrokerID, q.OnlyClock = int32(l.self), true
	switch leader := l.o.Quorum.Leader(); leader {
	case kafka.NoBroker:
	case l.self:
		out = l.clocks.exchangeLocally(q)
	default:
		ctx, cancel := clock.Within(ctx, l.o.Env.Clock, l.patience())
		defer cancel()
		sent := l.clocks.fillRequest(&q)
		if l.o.Peers.Do(ctx, leader, wire.KeyReportHeartbeat, &q, &out) != nil {
			return false
		}
		l.clocks.applyResponse(&out, sent)
	}
	return out.TimeToStamp >= 0
}
