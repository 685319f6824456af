package admin

import (
	"cmp"

	"holdfast/internal/cluster/finding"
)

// findings counts what this broker's checks have found. The label `alert` lets one rule select the findings that no
// other rule covers.
func (e emitter) findings(v *View) {
	type series struct{ code, severity, alert string }
	counts := map[series]int{}
	for _, f := range v.Checks {
		alert := "HoldfastFinding"
		if f.Severity == finding.NotReady {
			alert = "HoldfastBrokerNotReady"
		}
		if f.Severity != finding.Safe {
			counts[series{f.Kind.Code, f.Severity.String(), cmp.Or(f.Kind.Alert, alert)}]++
		}
	}
	for s, count := range counts {
		e.gauge("holdfast_findings", "Current findings of this broker's own checks, with the alert rule that covers them.",
			float64(count), "code", s.code, "severity", s.severity, "alert", s.alert)
	}
}
