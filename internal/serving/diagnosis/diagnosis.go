// Package diagnosis decides the findings about a cluster, from one model of it. The active controller exports them as
// metrics. Health and the console show them, with what only a client can see. The package is pure.
package diagnosis

import (
	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestatus"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorstatus"
	"holdfast/internal/platform/shell"
	"holdfast/internal/serving/drop"
)

// Model is what is known of a cluster at one moment.
type Model struct {
	healthcheck.Cluster
	Services
}

// Services has the reports that one broker collects from all. Each is zero if the cluster has nothing to report.
type Services struct {
	Mirrors                              mirrorcall.Links
	Archive                              archivecall.Status
	Producers                            drop.Report
	MirrorsErr, ArchiveErr, ProducersErr error
}

// Diagnose returns all warnings and problems of the cluster, including those that brokers report about themselves. No
// broker's readiness depends on it, so a mirror's source or an object store can never block a rolling restart.
func (m *Model) Diagnose() healthcheck.Health {
	h := m.Evaluate()
	add := func(prefix string, found ...finding.Finding) {
		for _, f := range found {
			if f.Severity != finding.Passing {
				f.Text = shell.Visible(prefix + f.TextAndFix())
				h.Findings = append(h.Findings, f)
			}
		}
	}
	unanswered := func(kind *finding.Kind, err error) {
		if err != nil {
			h.Findings = append(h.Findings, kind.New(shell.Visible(err.Error())).As(finding.Unknown))
		}
	}
	unanswered(finding.MirrorUnanswered, m.MirrorsErr)
	for _, l := range mirrorstatus.All(m.Mirrors) {
		for _, f := range l.Problems {
			add("mirror: link "+l.Name+": ", f.About(l.Name))
		}
	}
	unanswered(finding.BackupUnanswered, m.ArchiveErr)
	add("archive: ", archivestatus.Findings(m.Archive)...)
	h.Findings = append(h.Findings, producerWarnings(m.Producers, m.ProducersErr)...)
	return h
}
