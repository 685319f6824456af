package finding

import "cmp"

// Exemption says why a kind raises no alert. The reference page quotes it.
type Exemption string

// These are the only reasons. Planned exempts only warnings, because a problem is never part of a plan.
const (
	SeenByClients Exemption = "only a client can see it"
	Provokable    Exemption = "a stranger can provoke it"
	Planned       Exemption = "an operator began it, and it goes as planned"
	OfDoctor      Exemption = "only the doctor reports it"
)

// Alert returns the name of the rule in deploy/prometheus/alerts.yml that covers the finding, or "" if it raises none.
func (f Finding) Alert() string {
	switch {
	case f.Severity <= Passing, f.Kind.NoAlert != "" && (f.Kind.NoAlert != Planned || f.Severity == Warning):
		return ""
	case f.Severity == NotReady:
		return cmp.Or(f.Kind.Alert, "HoldfastBrokerNotReady")
	}
	return cmp.Or(f.Kind.Alert, "HoldfastFinding")
}
