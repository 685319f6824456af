package lifecycle

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/clock"
	"holdfast/internal/kafka"
	"holdfast/internal/meta"
	"holdfast/internal/walltime"
	"holdfast/internal/wire"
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
	c.mu.readings.Note(from, walltime.Reading{Shown: kafka.Timestamp(q.ClockShown), Believed: kafka.Timestamp(q.ClockBelieved)}, now)
	if m, ok := c.mu.readings.Median(live, voters, session, now); ok {
		out.TimeToJudge, out.TimeToStamp, out.TimeOfBroker = int64(m.Judge), int64(m.Stamp), int32(m.Of)
	} else if q.OnlyClock && c.o.Time != nil { // just after an election this is the last controller's median
		out.TimeToStamp = int64(c.o.Time.Stamp(now))
	}
}

// take hears the median, where an answer has one.
func (c *clocks) take(r *wire.ReportHeartbeatResponse, sent time.Time) {
	switch judge, stamp := kafka.Timestamp(r.TimeToJudge), kafka.Timestamp(r.TimeToStamp); {
	case c.o.Time == nil || stamp < 0:
	case judge < 0:
		c.o.Time.HeardOne(stamp, sent)
	default:
		c.o.Time.Heard(walltime.Median{Judge: judge, Stamp: stamp, Of: kafka.BrokerID(r.TimeOfBroker)}, sent)
	}
}

// here is the whole exchange on the node that leads.
func (c *clocks) here() {
	q, out := wire.NewReportHeartbeatRequest(), wire.NewReportHeartbeatResponse()
	sent := c.tell(&q)
	c.answer(c.o.Registration.ID, &q, &out)
	c.take(&out, sent)
}

// AskTime tries once to hear the median before the first heartbeat is due. A broker begins to copy before that, and
// would stamp those segments by its own clock.
func (l *Lifecycle) AskTime(ctx context.Context) {
	switch leader := l.o.Quorum.Leader(); {
	case leader == l.self:
		l.clocks.here()
	case leader != kafka.NoBroker && l.o.Quorum.Image().FeatureLevel() >= meta.LevelDeletion: // an older one would take it for a heartbeat
		ctx, cancel := clock.Within(ctx, l.o.Env.Clock, l.patience())
		defer cancel()
		q, out := wire.NewReportHeartbeatRequest(), wire.NewReportHeartbeatResponse()
		q.BrokerID, q.OnlyClock = int32(l.self), true
		sent := l.clocks.tell(&q)
		if l.o.Peers.Do(ctx, leader, wire.KeyReportHeartbeat, &q, &out) == nil { // else a heartbeat brings it
			l.clocks.take(&out, sent)
		}
	}
}
