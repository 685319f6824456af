package diagnosis_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/serving/diagnosis"
	"holdfast/internal/storage/objects"
)

func restoring(causes ...objects.Cause) diagnosis.Services {
	r := archivecall.RestoreStatus{Number: 1, Running: true}
	for _, c := range causes {
		r.Problems = append(r.Problems, archivecall.PartitionError{Error: objects.Error{Cause: c}})
	}
	return diagnosis.Services{Archive: archivecall.Status{Restores: []archivecall.RestoreStatus{r}}}
}

func archive(s archivecall.Summary) diagnosis.Services {
	return diagnosis.Services{Archive: archivecall.Status{Summary: s}}
}

func link(s mirrorcall.Status, problem *mirrorsource.Error, lasted time.Duration) diagnosis.Services {
	s.Name, s.Controller = "old", &mirrorcall.ControllerStatus{Problem: problem, PollAge: lasted}
	return diagnosis.Services{Mirrors: mirrorcall.Links{Links: []mirrorcall.Status{s}}}
}

func TestDiagnose_AlertsUnlessAllGoesAsPlanned(t *testing.T) {
	unreachable := &mirrorsource.Error{Cause: mirrorsource.Unreachable, Text: "of the source\x1b[2J"}
	firstCopy := func(age time.Duration) diagnosis.Services {
		return link(mirrorcall.Status{Pattern: ".*", Window: mirrorcall.Never, WindowMax: time.Hour, StandbyAge: age}, nil, 0)
	}
	for name, c := range map[string]struct {
		diagnosis.Services
		want string
	}{
		"nothing to report":   {},
		"restore advances":    {restoring(), "restore-running warning []"},
		"restore evicts":      {restoring(archivecall.AwaitsEviction), "restore-running warning []"},
		"restore waits":       {restoring(archivecall.AwaitsEviction, objects.Denied), "restore-waits warning [HoldfastFinding]"},
		"restore has stopped": {restoring(objects.Missing), "restore-stopped problem [HoldfastFinding]"},
		"not claimed":         {archive(archivecall.Summary{URL: "/store"}), "backup-not-begun warning [HoldfastFinding]"},
		"drill on a copy":     {archive(archivecall.Summary{Archive: "a", Ownership: "recovered"}), "backup-not-owner warning []"},
		"recovered": {archive(archivecall.Summary{Archive: "a", URL: "/store", Ownership: "recovered"}),
			"backup-not-owner problem [HoldfastFinding]"},
		"first copy":      {firstCopy(time.Minute), "standby-incomplete warning []"},
		"late first copy": {firstCopy(2 * time.Hour), "standby-incomplete problem [HoldfastStandbyBehind]"},
		"short pause":     {link(mirrorcall.Status{}, unreachable, time.Second), ""},
		"long pause":      {link(mirrorcall.Status{}, unreachable, time.Hour), "mirror-paused warning [HoldfastMirrorPaused]"},
		"silent mirrors":  {diagnosis.Services{MirrorsErr: errors.New("no answer")}, "mirror-unanswered unknown [HoldfastFinding]"},
		"silent backups":  {diagnosis.Services{ArchiveErr: errors.New("no answer")}, "backup-unanswered unknown [HoldfastFinding]"},
	} {
		got := ""
		for _, f := range (&diagnosis.Model{Services: c.Services}).Diagnose().Findings {
			got += fmt.Sprintf("%s %s [%s]", f.Kind, f.Severity, f.Alert())
			if strings.Contains(f.Text, "\x1b") {
				t.Errorf("%s: the text %q has a control character", name, f.Text)
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestDiagnose_ListsDeadBrokersBeforeWhatTheSurvivorReports(t *testing.T) {
	survivor := healthcheck.Broker{ID: 1, NoController: true, Voters: 3,
		Checks: []finding.Finding{finding.NotAdmitted.New("no contact"), finding.CutOff.New("its links are broken")}}
	m := diagnosis.Model{Cluster: healthcheck.Cluster{Brokers: []healthcheck.Broker{survivor,
		{ID: 2, Address: "b:2", Silent: healthcheck.ErrNoAnswer}, {ID: 3, Address: "b:3", Silent: healthcheck.ErrNoAnswer}}}}
	h := m.Diagnose()
	var codes []string
	for _, f := range h.Findings {
		codes = append(codes, f.Kind.Code)
	}
	if got, want := strings.Join(codes, " "), "broker-down broker-down no-controller not-admitted cut-off"; got != want {
		t.Errorf("the findings are %q, want %q", got, want)
	}
	if lines := h.ByCause(); lines[0].Remedy != finding.BrokerDown.PlainRemedy() || lines[1].Remedy != "" {
		t.Errorf("the lines are %q, want a remedy for only the first", lines)
	}
}
