package risk

import (
	"slices"

	"holdfast/internal/cluster/finding"
)

// LocalText is the note to show in place of the finding that WithoutLocalhost removes.
const LocalText = "All brokers run on one machine, which is fine for development. If that machine is lost, so are the records"

// WithoutLocalhost returns the report without the finding that all brokers run on loopback, as they do under
// `holdfast dev`. Such users know that the brokers share a machine, and "can lose" on every topic would hide the
// other findings. If `isLocal` is true, the caller must mention the shared machine. Exit statuses, JSON and metrics
// use the complete report.
func (r *Report) WithoutLocalhost() (rest Report, isLocal bool) {
	rest = *r
	if rest.Findings, isLocal = withoutLocal(r.Findings); !isLocal {
		return *r, false
	}
	rest.Level, rest.Topics = levelOf(rest.Findings, r.Unknown), make([]TopicReport, len(r.Topics))
	for i := range r.Topics {
		t, _ := r.Topics[i].WithoutLocalhost()
		t.Level = max(t.Level, levelOf(nil, r.Unknown))
		rest.Topics[i], rest.Level = t, max(rest.Level, t.Level)
	}
	return rest, true
}

// WithoutLocalhost returns the topic's report without the finding that all brokers run on loopback. The recomputed
// level accounts for t.Unknown, but not for missing information about the whole cluster.
func (t *TopicReport) WithoutLocalhost() (rest TopicReport, isLocal bool) {
	rest = *t
	if rest.Findings, isLocal = withoutLocal(t.Findings); isLocal {
		rest.Level = levelOf(rest.Findings, t.Unknown)
	}
	return rest, isLocal
}

func withoutLocal(all []finding.Finding) (rest []finding.Finding, found bool) {
	isLocal := func(f finding.Finding) bool { return f.Kind == finding.SameHost && f.Subject == Localhost }
	rest = slices.DeleteFunc(slices.Clone(all), isLocal)
	return rest, len(rest) < len(all)
}
