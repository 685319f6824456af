package unreachable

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
	// recordDelay is how long a link must be reported as broken before it is recorded in the metadata. It is longer
	// than both ends of a link need to notice that the link works again.
	recordDelay = 3 * time.Second
	// clearDelay is how long a broken link stays in the metadata after brokers stop reporting it, so that a
	// flapping link does not change the metadata each time.
	clearDelay = 5 * time.Second
	// aliveWindow is the longest gap between heartbeats with which a broker still counts as running, even if it is
	// fenced in between. A frozen or fully isolated broker has been silent for longer than this by the time its
	// links would be recorded as broken.
	aliveWindow = 5 * time.Second
)

// Report holds the link states that a broker sent in one heartbeat. See reach.Tracker.Links.
type Report struct {
	Epoch kafka.BrokerEpoch
	At    time.Time
	Links []reach.Link
}

// Input holds everything besides the brokers' reports on which the Evaluator's decisions depend.
type Input struct {
	Image        *meta.Image
	Now          time.Time
	MaxReportAge time.Duration // MaxReportAge is how long a report stays valid.
}

// Evaluator collects the brokers' link reports on the active controller, and decides how to react to broken links.
// The zero value is ready to use. It is not safe for concurrent use.
type Evaluator struct {
	Yields YieldTracker

	reports map[kafka.BrokerID]Report
	// differsSince holds, for each link on which the reports and the metadata disagree, when the disagreement
	// began.
	differsSince map[reach.Pair]time.Time
	successor    successorSearch
	began        time.Time // began is when the first report arrived.
}

// AddReport stores the latest link report of broker `id`. It discards entries about links between two other
// brokers.
func (j *Evaluator) AddReport(id kafka.BrokerID, r Report) {
	if j.reports == nil {
		j.reports, j.began = map[kafka.BrokerID]Report{}, r.At
	}
	r.Links = slices.DeleteFunc(r.Links, func(l reach.Link) bool { return (l.From == id) == (l.To == id) })
	j.reports[id] = r
}

// freshReport returns the last report of member `id` and whether it is valid. A report is valid if it is recent,
// has the current broker epoch, and the member is not fenced.
func (j *Evaluator) freshReport(m Input, id kafka.BrokerID) (Report, bool) {
	r, has := j.reports[id]
	b := m.Image.Broker(id)
	return r, has && b != nil && !b.Fenced && r.Epoch == b.Epoch && m.Now.Sub(r.At) <= m.MaxReportAge
}

// reportedLinks returns the links of all valid reports.
func (j *Evaluator) reportedLinks(m Input) (links []reach.Link) {
	for id, r := range j.reports {
		if _, counts := j.freshReport(m, id); counts {
			links = append(links, r.Links...)
		}
	}
	return links
}

// reporters returns the members whose current incarnation has sent a report in the last `within`.
func (j *Evaluator) reporters(m Input, within time.Duration) (ids []kafka.BrokerID) {
	for _, b := range m.Image.Brokers() {
		if r, has := j.reports[b.ID]; has && r.Epoch == b.Epoch && m.Now.Sub(r.At) <= within {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// reportedBroken returns the links that are currently reported as broken and whose ends are both running. The
// second condition excludes a frozen member, which also accepts no connections and is not fenced until its session
// expires.
func (j *Evaluator) reportedBroken(m Input) reach.Broken {
	broken := reach.BrokenOf(j.reportedLinks(m))
	if len(broken) == 0 {
		return nil
	}
	running := j.reporters(m, max(m.MaxReportAge, aliveWindow))
	isAway := func(id kafka.BrokerID) bool { return !slices.Contains(running, id) }
	return slices.DeleteFunc(broken, func(p reach.Pair) bool { return isAway(p.Low) || isAway(p.High) })
}

// MetadataUpdate returns the command that updates the broken links in the metadata to match the reports, or nil if
// no update is due.
func (j *Evaluator) MetadataUpdate(m Input) controller.Command {
	noted, reported := m.Image.BrokenPeerLinks(), j.reportedBroken(m)
	maps.DeleteFunc(j.reports, func(id kafka.BrokerID, _ Report) bool { return m.Image.Broker(id) == nil })
	var next reach.Broken
	differs := map[reach.Pair]time.Time{}
	for _, p := range noted.With(reported...) {
		isNoted, isReported := noted.Has(p.Low, p.High), reported.Has(p.Low, p.High)
		since, known := j.differsSince[p]
		if !known {
			since = m.Now
		}
		if isNoted != isReported {
			differs[p] = since
		}
		if isNoted && (isReported || m.Now.Sub(since) < clearDelay) || !isNoted && m.Now.Sub(since) >= recordDelay {
			next = append(next, p)
		}
	}
	j.differsSince = differs
	if slices.Equal(next, noted) {
		return nil
	}
	return controller.NoteBrokenLinks{Pairs: next}
}

// CutOff returns the brokers that most other brokers cannot reach. It counts only broken links that are recorded in
// the metadata and are still being reported.
func (j *Evaluator) CutOff(m Input) []kafka.BrokerID {
	noted := m.Image.BrokenPeerLinks()
	if len(noted) == 0 {
		return nil
	}
	still := slices.DeleteFunc(j.reportedBroken(m), func(p reach.Pair) bool { return !noted.Has(p.Low, p.High) })
	isOnlyController := func(id kafka.BrokerID) bool { return !m.Image.Broker(id).Role.HoldsPartitions() }
	return still.CutOff(slices.DeleteFunc(j.reporters(m, max(m.MaxReportAge, aliveWindow)), isOnlyController))
}
