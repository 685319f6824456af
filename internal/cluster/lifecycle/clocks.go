package lifecycle

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/walltime"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// clocks carries the readings of the brokers' clocks to the controller, and their median back. Both ride on heartbeats.
type clocks struct {
	o  *Options
	mu struct {
		sync.Mutex
		readings walltime.Readings
	}
}

// tell puts this broker's reading into a heartbeat, and returns when that was.
func (c *clocks) tell(q *wire.ReportHeartbeatRequest) (sent time.Time) {
	if c.o.Time != nil {
		reading := c.o.Time.Read()
		q.ClockShown, q.ClockBelieved = int64(reading.Shown), int64(reading.Believed)
		q.ClockHeld = int64(reading.Held)
	}
	return c.o.Env.Clock.Now()
}

// answer is the controller's part. A broker of an older version tells nothing, and then there is no median.
func (c *clocks) answer(from kafka.BrokerID, q *wire.ReportHeartbeatRequest, out *wire.ReportHeartbeatResponse) {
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
	c.mu.readings.Note(from, walltime.Reading{Shown: kafka.Timestamp(q.ClockShown), Believed: kafka.Timestamp(q.ClockBelieved),
		Held: kafka.Timestamp(q.ClockHeld)}, now)
	if m, ok := c.mu.readings.Median(live, voters, session, now); ok {
		out.TimeToJudge, out.TimeToStamp, out.TimeOfBroker = int64(m.Judge), int64(m.Stamp), int32(m.Of)
		out.TimeHeld = int64(m.Held)
		return
	}
	if !q.OnlyClock || c.o.Time == nil {
		return
	}
	// A start cannot wait for all: after a power cut, brokers that are down count as live for a session.
	if from != c.o.Registration.ID { // just after an election this is the last controller's median
		out.TimeToStamp = int64(c.o.Time.Stamp(now))
	} else if m, ok := c.mu.readings.Median(nil, voters, session, now); ok {
		out.TimeToStamp = int64(m.Stamp)
	}
}

// take hears the median, where an answer has one.
func (c *clocks) take(r *wire.ReportHeartbeatResponse, sent time.Time) {
	switch judge, stamp := kafka.Timestamp(r.TimeToJudge), kafka.Timestamp(r.TimeToStamp); {
	case c.o.Time == nil || stamp < 0:
	case judge < 0:
		c.o.Time.HeardOne(stamp, sent)
	default:
		median := walltime.Median{Judge: judge, Held: kafka.Timestamp(r.TimeHeld), Stamp: stamp, Of: kafka.BrokerID(r.TimeOfBroker)}
		c.o.Time.Heard(median, sent)
	}
}

// here is the whole exchange on the node that leads.
func (c *clocks) here(q wire.ReportHeartbeatRequest) wire.ReportHeartbeatResponse {
	out := wire.NewReportHeartbeatResponse()
	sent := c.tell(&q)
	c.answer(c.o.Registration.ID, &q, &out)
	c.take(&out, sent)
	return out
}

// askPause is how long a start waits before it asks for the time again.
const askPause = 10 * time.Millisecond

// AskTime waits, for a session at most, until this broker has heard a time besides its own. It opens its logs and
// begins to copy before its first heartbeat, and both date segments.
func (l *Lifecycle) AskTime(ctx context.Context) {
	if l.o.Quorum.Image().FeatureLevel() < meta.LevelDeletion { // an older controller would take it for a heartbeat
		return
	}
	ctx, cancel := clock.Within(ctx, l.o.Env.Clock, l.o.Settings().SessionTimeout)
	defer cancel()
	for !l.askTime(ctx) {
		if !l.pause(ctx, askPause, nil) {
			l.o.Log.Warn("no other broker has told the time: this broker goes by its own clock until one does")
			return
		}
	}
}

func (l *Lifecycle) askTime(ctx context.Context) (told bool) {
	q, out := wire.NewReportHeartbeatRequest(), wire.NewReportHeartbeatResponse()
	q.BrokerID, q.OnlyClock = int32(l.self), true
	switch leader := l.o.Quorum.Leader(); leader {
	case kafka.NoBroker:
	case l.self:
		out = l.clocks.here(q)
	default:
		ctx, cancel := clock.Within(ctx, l.o.Env.Clock, l.patience())
		defer cancel()
		sent := l.clocks.tell(&q)
		if l.o.Peers.Do(ctx, leader, wire.KeyReportHeartbeat, &q, &out) != nil {
			return false
		}
		l.clocks.take(&out, sent)
	}
	return out.TimeToStamp >= 0
}
