package detour

import (
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/reach"
	"holdfast/internal/protocol/kafka"
)

const (
	// noteAfter is longer than both ends of a link take to learn that it works again.
	noteAfter = 3 * time.Second
	// forgetAfter keeps a link that comes and goes from changing the metadata each time.
	forgetAfter = 5 * time.Second
	// flapsWithin: a broker that is heard this often runs, though it may be fenced in between. One that is frozen or cut off from all
	// has been silent for longer before its links would be noted.
	flapsWithin = 5 * time.Second
)

// Report is what a heartbeat says of its broker's links, see reach.Tracker.Links.
type Report struct {
	Epoch kafka.BrokerEpoch
	At    time.Time
	Links []reach.Link
}

// Moment is what a judgement depends on besides the reports.
type Moment struct {
	Image *meta.Image
	Now   time.Time
	Fresh time.Duration // for how long a report counts
}

// Judge has the evidence. The zero value has none. It has no lock.
type Judge struct {
	Yields Yields

	reports map[kafka.BrokerID]Report
	// differs is since when the reports and the metadata differ about a link.
	differs map[reach.Pair]time.Time
	heir    heir
	began   time.Time // with the first report
}

// Hear takes a report. What it says of links between others is dropped.
func (j *Judge) Hear(id kafka.BrokerID, r Report) {
	if j.reports == nil {
		j.reports, j.began = map[kafka.BrokerID]Report{}, r.At
	}
	r.Links = slices.DeleteFunc(r.Links, func(l reach.Link) bool { return (l.From == id) == (l.To == id) })
	j.reports[id] = r
}

// fresh is the report of a member that is not fenced, if it still counts.
func (j *Judge) fresh(m Moment, id kafka.BrokerID) (Report, bool) {
	r, has := j.reports[id]
	b := m.Image.Broker(id)
	return r, has && b != nil && !b.Fenced && r.Epoch == b.Epoch && m.Now.Sub(r.At) <= m.Fresh
}

// told are the links of all reports that count.
func (j *Judge) told(m Moment) (links []reach.Link) {
	for id, r := range j.reports {
		if _, counts := j.fresh(m, id); counts {
			links = append(links, r.Links...)
		}
	}
	return links
}

// heard are the members that have reported within some time.
func (j *Judge) heard(m Moment, within time.Duration) (ids []kafka.BrokerID) {
	for _, b := range m.Image.Brokers() {
		if r, has := j.reports[b.ID]; has && r.Epoch == b.Epoch && m.Now.Sub(r.At) <= within {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// reported are the links between members that run, and that one of them calls broken now. A frozen member takes no connections
// either, and is not fenced before its session ends.
func (j *Judge) reported(m Moment) reach.Broken {
	broken := reach.BrokenOf(j.told(m))
	if len(broken) == 0 {
		return nil
	}
	running := j.heard(m, max(m.Fresh, flapsWithin))
	isAway := func(id kafka.BrokerID) bool { return !slices.Contains(running, id) }
	return slices.DeleteFunc(broken, func(p reach.Pair) bool { return isAway(p.Low) || isAway(p.High) })
}

// Note is the command that brings the metadata in line with the reports; nil: none is due.
func (j *Judge) Note(m Moment) controller.Command {
	noted, reported := m.Image.BrokenLinks(), j.reported(m)
	maps.DeleteFunc(j.reports, func(id kafka.BrokerID, _ Report) bool { return m.Image.Broker(id) == nil })
	var next reach.Broken
	differs := map[reach.Pair]time.Time{}
	for _, p := range noted.With(reported...) {
		isNoted, isReported := noted.Has(p.Low, p.High), reported.Has(p.Low, p.High)
		since, known := j.differs[p]
		if !known {
			since = m.Now
		}
		if isNoted != isReported {
			differs[p] = since
		}
		if isNoted && (isReported || m.Now.Sub(since) < forgetAfter) || !isNoted && m.Now.Sub(since) >= noteAfter {
			next = append(next, p)
		}
	}
	j.differs = differs
	if slices.Equal(next, noted) || m.Image.FeatureLevel() < meta.LevelReach {
		return nil
	}
	return controller.NoteBrokenLinks{Pairs: next}
}

// CutOff are the brokers that most other brokers cannot reach, by links that are noted and still reported.
func (j *Judge) CutOff(m Moment) []kafka.BrokerID {
	noted := m.Image.BrokenLinks()
	if len(noted) == 0 {
		return nil
	}
	still := slices.DeleteFunc(j.reported(m), func(p reach.Pair) bool { return !noted.Has(p.Low, p.High) })
	isOnlyController := func(id kafka.BrokerID) bool { return !m.Image.Broker(id).Role.HoldsPartitions() }
	return still.CutOff(slices.DeleteFunc(j.heard(m, max(m.Fresh, flapsWithin)), isOnlyController))
}
