package slow

import (
	"cmp"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// window says that a broker is slow if it was in so many of the last seconds.
type window struct{ slow, seconds int }

// The long one is for a disk that stalls again and again, such as for 3 s of every 6.
var short, long = window{8, 10}, window{20, 60}

// over are the grades in it whose delay was above the limit.
func (w window) over(grades []grade) []grade {
	return slices.DeleteFunc(slices.Clone(last(grades, w.seconds)), func(g grade) bool { return g.over == "" })
}

// judge gives Due, or the last excuse; empty: the broker was fast enough.
func (w window) judge(grades []grade) Reason {
	over := w.over(grades)
	excused := slices.DeleteFunc(slices.Clone(over), func(g grade) bool { return g.over == Due })
	switch {
	case len(over) < w.slow:
		return ""
	case len(over)-len(excused) < w.slow:
		return excused[len(excused)-1].over
	}
	return Due
}

// Report is what a heartbeat says.
type Report struct {
	Epoch kafka.BrokerEpoch
	At    time.Time
	// Disk is the time of its probe, and Link the round trip to its nearest other broker.
	Disk, Link time.Duration
	Rate       int64 // bytes a second that its disk moves
	Going      bool  // it is full, or waits to stop
}

// Moment is what a judgement depends on besides the reports.
type Moment struct {
	Image *meta.Image
	Now   time.Time
	Limit time.Duration // slow.broker.ms; 0: nobody is slow
	Fresh time.Duration // for how long a report counts
	// CutOff are the brokers that most others cannot reach. They count like slow ones.
	CutOff []kafka.BrokerID
}

func (m Moment) stamp() kafka.Timestamp { return kafka.Timestamp(m.Now.UnixMilli()) }

// Finding is a broker whose delay is above the limit, and that is not demoted.
type Finding struct {
	Broker kafka.BrokerID
	Delays meta.Delays
	Reason Reason
	CutOff bool // and not slow
}

// Judge has the evidence. The zero value has none. It has no lock.
type Judge struct {
	reports   map[kafka.BrokerID]Report
	grades    map[kafka.BrokerID][]grade // of the long window, also while a broker is fenced
	probation probation
}

// probation is the last seconds of one demotion: true for each that was calm.
type probation struct {
	broker kafka.BrokerID
	since  kafka.Timestamp
	calm   []bool
}

func (p *probation) isOf(d *meta.Demotion) bool { return p.broker == d.Broker && p.since == d.Since }

func (p *probation) note(d *meta.Demotion, calm bool) {
	if !p.isOf(d) {
		*p = probation{broker: d.Broker, since: d.Since}
	}
	p.calm = last(append(p.calm, calm), int(d.Probation/time.Second))
}

// isOver wants nine of ten seconds calm, and the last one.
func (p *probation) isOver(d *meta.Demotion) bool {
	all, calm := len(p.calm), 0
	for _, is := range p.calm {
		if is {
			calm++
		}
	}
	return p.isOf(d) && all >= int(d.Probation/time.Second) && 10*calm >= 9*all && all > 0 && p.calm[all-1]
}

func last[T any](list []T, n int) []T { return list[max(0, len(list)-max(n, 1)):] }

// Hear takes a report.
func (j *Judge) Hear(id kafka.BrokerID, r Report) {
	if j.reports == nil {
		j.reports = map[kafka.BrokerID]Report{}
	}
	j.reports[id] = r
}

// fresh is the report of a live broker, if it still counts.
func (j *Judge) fresh(m Moment, b *meta.Broker) (Report, bool) {
	r, has := j.reports[b.ID]
	return r, has && b.IsLive() && r.Epoch == b.Epoch && m.Now.Sub(r.At) <= m.Fresh
}

// Second grades every broker. It is called once a second. Members that are only controllers are no measure for others:
// their disks are idle.
func (j *Judge) Second(m Moment) {
	grades, hosts := map[kafka.BrokerID][]grade{}, m.Image.Hosts()
	for _, b := range m.Image.Brokers() {
		var g grade
		if own, has := j.fresh(m, b); has && m.Limit > 0 {
			g = gradeOf(own, j.others(m, hosts, b.ID), m.Limit)
		}
		if slices.Contains(m.CutOff, b.ID) {
			g = grade{over: Due, cutOff: true}
		}
		if m.Image.IsDemoted(b.ID) { // the next demotion needs new evidence
			j.probation.note(m.Image.Demoted(), g.calm)
			continue
		}
		grades[b.ID] = last(append(j.grades[b.ID], g), long.seconds)
	}
	j.grades = grades
}

func (j *Judge) others(m Moment, hosts []*meta.Broker, but kafka.BrokerID) (list []Report) {
	for _, b := range hosts {
		if r, has := j.fresh(m, b); has && b.ID != but {
			list = append(list, r)
		}
	}
	return list
}

// Findings has the slowest first.
func (j *Judge) Findings(m Moment) (list []Finding) {
	for _, b := range m.Image.Brokers() {
		grades := j.grades[b.ID]
		over, lately, often := short.over(grades), short.judge(grades), long.judge(grades)
		if len(over) == 0 || cmp.Or(lately, often) == "" || m.Limit == 0 || !b.IsLive() || m.Image.IsDemoted(b.ID) {
			continue
		}
		f := Finding{Broker: b.ID, Delays: over[len(over)-1].delays, Reason: cmp.Or(lately, often), CutOff: over[len(over)-1].cutOff}
		if f.Reason == Due {
			f.Reason = obstacle(m, b)
		}
		list = append(list, f)
	}
	slices.SortStableFunc(list, func(a, b Finding) int { return cmp.Compare(b.Delays.Disk+b.Delays.Link, a.Delays.Disk+a.Delays.Link) })
	return list
}

// obstacle is what the metadata has against the demotion of a slow broker.
func obstacle(m Moment, b *meta.Broker) Reason {
	switch {
	case !b.Role.HoldsPartitions():
		return OnlyController
	case m.Image.FeatureLevel() < meta.LevelDemotion:
		return NotUpgraded
	case m.Image.DemotionOf(b.ID).IsProtected(m.stamp()):
		return Promoted
	case controller.IsDemotionTaken(m.Image, b.ID):
		return AnotherDemoted
	}
	return Due
}

// Next is what the controller should do now; nil: nothing.
func (j *Judge) Next(m Moment) controller.Command {
	if d := m.Image.Demoted(); d != nil {
		if d.Rank.IsAutomatic() && (m.Limit == 0 || j.probation.isOver(d)) {
			return controller.PromoteBroker{Broker: d.Broker}
		}
		if going := j.going(m, d); !slices.Equal(going, d.Going) {
			return controller.NoteGoing{Brokers: going}
		}
	}
	for _, f := range j.Findings(m) {
		if f.Reason == Due {
			return controller.DemoteBroker{Broker: f.Broker, Delays: f.Delays, CutOff: f.CutOff,
				Going: j.going(m, &meta.Demotion{Broker: f.Broker})}
		}
	}
	for _, b := range m.Image.Hosts() {
		if d := m.Image.DemotionOf(b.ID); d.Rank == meta.PromotedByHand && !d.IsProtected(m.stamp()) {
			return controller.PromoteBroker{Broker: b.ID}
		}
	}
	return nil
}

// going goes by the record for brokers that have not reported to this controller yet.
func (j *Judge) going(m Moment, d *meta.Demotion) (ids []kafka.BrokerID) {
	for _, b := range m.Image.Hosts() {
		r, has := j.fresh(m, b)
		if b.ID != d.Broker && !b.Fenced && (has && r.Going || !has && slices.Contains(d.Going, b.ID)) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}
