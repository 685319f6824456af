package risk

import "slices"

// LocalText stands for the finding that ApartFromMachine takes out.
const LocalText = "All brokers run on one machine, which is fine for development. If that machine is lost, so are the records"

// ApartFromMachine is for people whose brokers all run on loopback, as under holdfast dev. They know that the brokers share a
// machine, and "can lose" on every topic would hide what they do not know. If isLocal, the caller must mention the machine.
// Exit statuses, JSON and metrics go by the whole report.
func (r *Report) ApartFromMachine() (rest Report, isLocal bool) {
	rest = *r
	if rest.Findings, isLocal = withoutLocal(r.Findings); !isLocal {
		return *r, false
	}
	rest.Level, rest.Topics = levelOf(rest.Findings, r.Unknown), make([]TopicReport, len(r.Topics))
	for i := range r.Topics {
		t, _ := r.Topics[i].ApartFromMachine()
		t.Level = max(t.Level, levelOf(nil, r.Unknown))
		rest.Topics[i], rest.Level = t, max(rest.Level, t.Level)
	}
	return rest, true
}

// ApartFromMachine does for a topic what that of a Report does. Only the doubts in t.Unknown count.
func (t *TopicReport) ApartFromMachine() (rest TopicReport, isLocal bool) {
	rest = *t
	if rest.Findings, isLocal = withoutLocal(t.Findings); isLocal {
		rest.Level = levelOf(rest.Findings, t.Unknown)
	}
	return rest, isLocal
}

func withoutLocal(all []Finding) (rest []Finding, found bool) {
	rest = slices.DeleteFunc(slices.Clone(all), func(f Finding) bool { return f.isLocal })
	return rest, len(rest) < len(all)
}
