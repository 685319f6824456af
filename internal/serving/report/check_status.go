package report

import (
	"cmp"
	"strings"

	"holdfast/internal/cluster/finding"
)

// CheckStatus is the encoding of a finding, or of a passed check, in a broker's status. Brokers and commands of all
// versions read it. Use Finding to interpret it.
type CheckStatus struct {
	Name   string `json:"name"`
	OK     bool   `json:"ok"` // OK is false for the severity NotReady.
	Reason string `json:"reason,omitempty"`
	Damage bool   `json:"damage,omitempty"` // Damage is true for the severity Problem.
	// Cause and Subject are missing up to version 0.3, and Code up to version 0.4.
	Cause   string `json:"cause,omitempty"`
	Subject string `json:"subject,omitempty"`
	Code    string `json:"code,omitempty"`
}

// CheckStatusOf encodes the result of a check.
func CheckStatusOf(f finding.Finding) CheckStatus {
	if f.Severity == finding.Safe {
		return CheckStatus{Name: f.Kind.Check, OK: true}
	}
	isReady := f.Severity != finding.NotReady
	return CheckStatus{Name: f.Kind.Check, OK: isReady, Reason: f.Text, Damage: isReady && f.Severity.IsUnhealthy(),
		Cause: f.Cause, Subject: f.Subject, Code: f.Kind.Code}
}

// Finding decodes the check. One that has passed has the severity Safe.
func (c CheckStatus) Finding() finding.Finding {
	f := finding.Finding{Text: c.Reason, Cause: c.Cause, Subject: c.Subject}
	switch {
	case !c.OK:
		f.Severity = finding.NotReady
	case c.Damage:
		f.Severity = finding.Problem
	case c.Reason != "":
		f.Severity = finding.Warning
	}
	f.Kind = c.kind(f.Severity)
	return f
}

// kind returns the row of the table that the check belongs to. If there is none, because the broker is newer or an
// older broker's check fits several rows, it returns a kind with the broker's own name and code.
func (c CheckStatus) kind(s finding.Severity) *finding.Kind {
	if c.Name == finding.TemporaryDirectory.Check && strings.Contains(c.Reason, "is a temporary directory") {
		return finding.TemporaryDirectory // Version 0.3 tells it from other unsafe settings only by the text.
	}
	for _, fits := range []func(*finding.Kind) bool{
		func(k *finding.Kind) bool { return k.Code == c.Code },
		func(k *finding.Kind) bool {
			return c.Code == "" && k.Check == c.Name && k.Cause == c.Cause && k.Allows(s)
		},
		func(k *finding.Kind) bool { return c.Cause != "" && k.Cause == c.Cause },
		func(k *finding.Kind) bool {
			return c.Code == "" && c.Cause == "" && k.Check == c.Name && s.IsUnhealthy()
		},
	} {
		var found []*finding.Kind
		for k := range finding.Kinds {
			if k.Check != "" && fits(k) {
				found = append(found, k)
			}
		}
		if len(found) == 1 {
			return found[0]
		}
	}
	return &finding.Kind{Code: cmp.Or(c.Code, finding.Unclassified.Code), Check: c.Name, Remedy: finding.Unclassified.Remedy}
}
