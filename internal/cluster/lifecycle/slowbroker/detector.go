package slowbroker

import (
	"cmp"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// window is a rule for detection: a broker is slow if it was slow in at least `slow` of the last `seconds` seconds.
type window struct{ slow, seconds int }

// The short window detects continuous slowness. The long window detects a disk that stalls repeatedly, for example
// for 3 s out of every 6 s.
var short, long = window{8, 10}, window{20, 60}

// over returns the samples within the window whose latency was above the limit.
func (w window) over(grades []sample) []sample {
	return slices.DeleteFunc(slices.Clone(last(grades, w.seconds)), func(g sample) bool { return g.over == "" })
}

// evaluate returns Due if the broker was slow often enough in the window to be demoted, and "" if it was fast
// enough. If too many of the slow seconds had a reason not to demote, such as a busy disk, it returns the latest
// such reason.
func (w window) evaluate(grades []sample) Reason {
	over := w.over(grades)
	excused := slices.DeleteFunc(slices.Clone(over), func(g sample) bool { return g.over == Due })
	switch {
	case len(over) < w.slow:
		return ""
	case len(over)-len(excused) < w.slow:
		return excused[len(excused)-1].over
	}
	return Due
}

// Report holds the latency measurements that a broker sent in one heartbeat.
type Report struct {
	Epoch kafka.BrokerEpoch
	At    time.Time
	// Disk is the latency of the broker's disk probe. Link is the round-trip time to its nearest other broker.
	Disk, Link time.Duration
	Rate       int64 // Rate is the disk's throughput in bytes per second.
	Leaving    bool  // Leaving is true if the broker's disk is full or the broker is waiting to shut down.
}

// Input holds everything besides the brokers' reports on which the Detector's decisions depend.
type Input struct {
	Image        *meta.Image
	Now          time.Time
	Limit        time.Duration // Limit is the setting slow.broker.ms. With 0, no broker counts as slow.
	MaxReportAge time.Duration // MaxReportAge is how long a report stays valid.
	// CutOff lists the brokers that most other brokers cannot reach. They are treated like slow brokers.
	CutOff []kafka.BrokerID
}

func (m Input) stamp() kafka.Timestamp { return kafka.Timestamp(m.Now.UnixMilli()) }

// Finding describes a broker that is slow or unreachable, but is not demoted.
type Finding struct {
	Broker kafka.BrokerID
	Delays meta.Delays
	Reason Reason
	CutOff bool // CutOff is true if the broker is unreachable rather than slow.
}

// Detector collects the brokers' latency reports, and decides on demotions and promotions. The zero value is ready
// to use. It is not safe for concurrent use.
type Detector struct {
	reports map[kafka.BrokerID]Report
	// samples holds one sample per second and broker for the length of the long window. It is kept while a broker
	// is fenced.
	samples   map[kafka.BrokerID][]sample
	probation probation
}

// probation tracks whether a demoted broker has recovered. For each of the most recent seconds, it records whether
// the broker's latency was healthy.
type probation struct {
	broker  kafka.BrokerID
	since   kafka.Timestamp
	healthy []bool
}

func (p *probation) isOf(d *meta.Demotion) bool { return p.broker == d.Broker && p.since == d.Since }

func (p *probation) record(d *meta.Demotion, calm bool) {
	if !p.isOf(d) {
		*p = probation{broker: d.Broker, since: d.Since}
	}
	p.healthy = last(append(p.healthy, calm), int(d.Probation/time.Second))
}

// isOver reports whether the demotion can end: a full probation period has been observed, and the broker was
// healthy in at least 90 % of its seconds, including the last.
func (p *probation) isOver(d *meta.Demotion) bool {
	all, calm := len(p.healthy), 0
	for _, is := range p.healthy {
		if is {
			calm++
		}
	}
	return p.isOf(d) && all >= int(d.Probation/time.Second) && 10*calm >= 9*all && all > 0 && p.healthy[all-1]
}

func last[T any](list []T, n int) []T { return list[max(0, len(list)-max(n, 1)):] }

// AddReport stores the latest latency report of broker `id`.
func (j *Detector) AddReport(id kafka.BrokerID, r Report) {
	if j.reports == nil {
		j.reports = map[kafka.BrokerID]Report{}
	}
	j.reports[id] = r
}

// freshReport returns the last report of a broker and whether it is valid. A report is valid if it is recent, has
// the current broker epoch, and the broker is live.
func (j *Detector) freshReport(m Input, b *meta.Broker) (Report, bool) {
	r, has := j.reports[b.ID]
	return r, has && b.IsLive() && r.Epoch == b.Epoch && m.Now.Sub(r.At) <= m.MaxReportAge
}

// Tick records one latency sample for every broker, and must be called once per second. Controller-only nodes are
// not used as a baseline for comparison, because their disks are idle.
func (j *Detector) Tick(m Input) {
	grades, hosts := map[kafka.BrokerID][]sample{}, m.Image.Hosts()
	for _, b := range m.Image.Brokers() {
		var g sample
		if own, has := j.freshReport(m, b); has && m.Limit > 0 {
			g = sampleOf(own, j.others(m, hosts, b.ID), m.Limit)
		}
		if slices.Contains(m.CutOff, b.ID) {
			g = sample{over: Due, cutOff: true}
		}
		if m.Image.IsDemoted(b.ID) { // Drop a demoted broker's samples, so that another demotion needs new evidence.
			j.probation.record(m.Image.Demoted(), g.healthy)
			continue
		}
		grades[b.ID] = last(append(j.samples[b.ID], g), long.seconds)
	}
	j.samples = grades
}

func (j *Detector) others(m Input, hosts []*meta.Broker, but kafka.BrokerID) (list []Report) {
	for _, b := range hosts {
		if r, has := j.freshReport(m, b); has && b.ID != but {
			list = append(list, r)
		}
	}
	return list
}

// Findings returns the brokers that are slow or unreachable but not demoted, the slowest first.
func (j *Detector) Findings(m Input) (list []Finding) {
	for _, b := range m.Image.Brokers() {
		grades := j.samples[b.ID]
		over, lately, often := short.over(grades), short.evaluate(grades), long.evaluate(grades)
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

// obstacle returns the reason why the metadata forbids demoting a slow broker, or Due if there is none.
func obstacle(m Input, b *meta.Broker) Reason {
	switch {
	case !b.Role.HoldsPartitions():
		return OnlyController
	case m.Image.DemotionOf(b.ID).IsProtected(m.stamp()):
		return Promoted
	case controller.IsDemotionBlocked(m.Image, b.ID):
		return AnotherDemoted
	}
	return Due
}

// Next returns the next command that the controller should run to demote or promote a broker or to update a
// demotion, or nil if there is none.
func (j *Detector) Next(m Input) controller.Command {
	if d := m.Image.Demoted(); d != nil {
		if d.Rank.IsAutomatic() && (m.Limit == 0 || j.probation.isOver(d)) {
			return controller.PromoteBroker{Broker: d.Broker}
		}
		if going := j.leavingBrokers(m, d); !slices.Equal(going, d.Departing) {
			return controller.NoteDeparting{Brokers: going}
		}
	}
	for _, f := range j.Findings(m) {
		if f.Reason == Due {
			return controller.DemoteBroker{Broker: f.Broker, Delays: f.Delays, CutOff: f.CutOff,
				Departing: j.leavingBrokers(m, &meta.Demotion{Broker: f.Broker})}
		}
	}
	for _, b := range m.Image.Hosts() {
		if d := m.Image.DemotionOf(b.ID); d.Rank == meta.PromotedByHand && !d.IsProtected(m.stamp()) {
			return controller.PromoteBroker{Broker: b.ID}
		}
	}
	return nil
}

// leavingBrokers returns the unfenced brokers, other than the demoted one, that have a full disk or are about to
// shut down. For a broker without a valid report at this controller, it relies on the demotion record `d`.
func (j *Detector) leavingBrokers(m Input, d *meta.Demotion) (ids []kafka.BrokerID) {
	for _, b := range m.Image.Hosts() {
		r, has := j.freshReport(m, b)
		if b.ID != d.Broker && !b.Fenced && (has && r.Leaving || !has && slices.Contains(d.Departing, b.ID)) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}
