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

// kind looks the check up in finding.Kinds. A check that is not found there, such as one of a newer broker, keeps the
// name and code that the broker sent.
func (c CheckStatus) kind(s finding.Severity) *finding.Kind {
	var kind *finding.Kind
	switch {
	case c.Code != "":
		kind = onlyKind(func(k *finding.Kind) bool { return k.Code == c.Code })
	case s != finding.Safe:
		kind = c.kindWithoutCode(s)
	}
	if kind == nil && c.Cause != "" {
		kind = onlyKind(func(k *finding.Kind) bool { return k.Cause == c.Cause })
	}
	if kind == nil {
		kind = &finding.Kind{Code: cmp.Or(c.Code, finding.Unclassified.Code), Check: c.Name, Remedy: finding.Unclassified.Remedy}
	}
	return kind
}

// kindWithoutCode looks up a check of a broker up to version 0.4. It returns nil if the check is ambiguous.
func (c CheckStatus) kindWithoutCode(s finding.Severity) *finding.Kind {
	if c.Name == finding.TemporaryDirectory.Check && strings.Contains(c.Reason, "is a temporary directory") {
		return finding.TemporaryDirectory // Version 0.3 tells it from other unsafe settings only by the text.
	}
	kind := onlyKind(func(k *finding.Kind) bool { return k.Check == c.Name && k.Cause == c.Cause && k.Allows(s) })
	if kind == nil && c.Cause == "" && s.IsUnhealthy() {
		return onlyKind(func(k *finding.Kind) bool { return k.Check == c.Name })
	}
	return kind
}

// onlyKind returns the kind of broker check that matches, or nil if none or several do.
func onlyKind(matches func(*finding.Kind) bool) *finding.Kind {
	var found *finding.Kind
	for k := range finding.Kinds {
		if k.Check == "" || !matches(k) {
			continue
		}
		if found != nil {
			return nil
		}
		found = k
	}
	return found
}
