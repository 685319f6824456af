package finding

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
)

// Kind is one row of the table. Kinds are compared by pointer, and appear in JSON as their code.
type Kind struct {
	Code string
	// Severity is what New gives a finding. Others lists the severities that the facts may call for instead.
	Severity Severity
	Others   []Severity
	// Meaning and Remedy are Markdown, with links that are relative to docs/reference.
	Meaning, Remedy string
	// Harm is set if the kind diagnoses an application's behaviour, which is a warning only for harm that a broker has seen.
	Harm Harm
	// Lines quotes the messages for the reference page, with "..." for names and numbers. A kind with a Check needs none.
	Lines []string

	// Check is set if brokers report the kind. It names the check in /readyz, and precedes the message in health.
	Check string
	// IsClusterWide is true if every broker reports the same text, so that health prints it once.
	IsClusterWide bool
	// NamesClients keeps a warning out of /readyz, which needs no login.
	NamesClients bool
	// Alert names the rule that covers the kind, if it has one of its own. NoAlert says why it raises none.
	Alert   string
	NoAlert Exemption
	// Cause is the default of Finding.Cause, which version 0.4 reads in place of the code. A new kind needs one only if
	// it has the severity NotReady, and other brokers must not rely on this one; see healthcheck.AvailabilityOf.
	Cause string
}

// Harm is what a broker must have seen before it warns of an application. Whatever else it sees of one is a fact, which
// `group describe` and `producer describe` show to whoever asks.
type Harm string

// These are the only kinds of harm. The reference page quotes them.
const (
	RefusedRequests Harm = "the brokers refuse requests"
	UnreadLost      Harm = "records were lost unread, or soon will be"
	RecordsWait     Harm = "records wait while their group cannot work"
)

// New returns a finding of this kind.
func (k *Kind) New(text string) Finding { return k.With(Finding{Text: text}) }

// Newf is like New, and formats the text.
func (k *Kind) Newf(format string, args ...any) Finding { return k.New(fmt.Sprintf(format, args...)) }

// With returns a finding of this kind with the details in `f`. The severity and the cause default to the kind's.
func (k *Kind) With(f Finding) Finding {
	f.Kind, f.Severity, f.Cause = k, cmp.Or(f.Severity, k.Severity), cmp.Or(f.Cause, k.Cause)
	return f
}

// If returns a finding of this kind if `isFound` is true. Otherwise it returns a passed check, with the severity Safe.
func (k *Kind) If(isFound bool, text string) Finding {
	if !isFound {
		return Finding{Kind: k}
	}
	return k.New(text)
}

// Allows reports whether the table lists the severity for this kind.
func (k *Kind) Allows(s Severity) bool { return s == k.Severity || slices.Contains(k.Others, s) }

var markdown = regexp.MustCompile(`\[([^]]*)\]\([^)]*\)|\*\*`)

// PlainRemedy returns the remedy without links and emphasis.
func (k *Kind) PlainRemedy() string { return markdown.ReplaceAllString(k.Remedy, "$1") }

// String returns the code.
func (k *Kind) String() string { return k.Code }

// MarshalText implements encoding.TextMarshaler.
func (k *Kind) MarshalText() ([]byte, error) { return []byte(k.Code), nil }

// UnmarshalText implements encoding.TextUnmarshaler. The result has only the code, and is not a row of the table.
func (k *Kind) UnmarshalText(text []byte) error {
	k.Code = string(text)
	return nil
}
