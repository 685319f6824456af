package admin

import "holdfast/internal/cluster/finding"

// ClusterFindings is what the active controller has last decided about the cluster.
type ClusterFindings struct {
	Findings []finding.Finding
	Rounds   int // Rounds counts the controller's consecutive rounds. It is 0 if there is no current result.
}

// findings counts the findings of this broker's checks, and those about the cluster. The label `alert` lets one rule
// select the findings that no other rule covers.
func (e emitter) findings(v *View) {
	type series struct{ code, severity, alert, link string }
	own, ofCluster := map[series]int{}, map[series]int{}
	for _, f := range v.Checks {
		if f.Severity != finding.Safe {
			own[series{f.Kind.Code, f.Severity.String(), f.Alert(), ""}]++
		}
	}
	for _, f := range v.Cluster.Findings {
		ofCluster[series{f.Kind.Code, f.Severity.String(), f.Alert(), f.Subject}]++
	}
	for s, count := range own {
		e.gauge("holdfast_findings", "Current findings of this broker's own checks, with the alert rule that covers them.",
			float64(count), "code", s.code, "severity", s.severity, "alert", s.alert)
	}
	for s, count := range ofCluster {
		e.gauge("holdfast_cluster_findings", "The other findings of cluster health, which the active controller decides every minute, "+
			"with the alert rule that covers them, if any.", float64(count),
			"code", s.code, "severity", s.severity, "alert", s.alert, "link", s.link)
	}
	e.gauge("holdfast_cluster_findings_rounds", "How often in a row this broker has decided the cluster's findings. It is 0 unless "+
		"this is the active controller, and its last result is under three minutes old.", float64(v.Cluster.Rounds))
}
