package healthcheck

import "holdfast/internal/cluster/finding"

// Availability says how far the cluster can rely on a running broker. Higher values are worse.
type Availability int

const (
	// Available means that the broker can be relied on while other brokers are stopped.
	Available Availability = iota
	// Joining means that the broker cannot be relied on yet, but is worth waiting for.
	Joining
	// Leaving means that the broker still replicates, but is about to stop and not worth waiting for.
	Leaving
	// Unwritable means that the broker stores no records, even if the metadata shows it in an ISR.
	Unwritable
)

// kindEffect describes how a kind of finding affects the evaluation of the broker that reports it.
type kindEffect struct {
	availability Availability
	// unreliable is true if the broker may lack records that it should have according to the metadata, or may
	// accept no more.
	unreliable bool
}

var kindEffects = map[*finding.Kind]kindEffect{
	finding.NotServing:     {availability: Joining, unreliable: true},
	finding.NotAdmitted:    {availability: Joining, unreliable: true},
	finding.WaitsToStop:    {availability: Leaving},
	finding.CutOff:         {}, // For a broker that most others cannot reach, the broken peer links decide its availability instead.
	finding.StorageFailed:  {availability: Unwritable, unreliable: true},
	finding.DiskFull:       {availability: Unwritable, unreliable: true},
	finding.DiskHangs:      {availability: Unwritable, unreliable: true},
	finding.LogsClosed:     {unreliable: true},
	finding.ReplicasFailed: {unreliable: true},
	finding.FilesDenied:    {unreliable: true},
	finding.CorruptData:    {unreliable: true},
	finding.Diverged:       {unreliable: true},
}

// AvailabilityOf returns the worst Availability that any of a broker's checks implies.
func AvailabilityOf(checks []finding.Finding) (worst Availability) {
	for _, c := range checks {
		e, known := kindEffects[c.Kind]
		// A newer broker may report a failure whose cause this version does not know.
		if !known && c.Severity == finding.NotReady && c.Cause != "" {
			e.availability = Joining
		}
		worst = max(worst, e.availability)
	}
	return worst
}

// Has reports whether any of the broker's checks has found `kind`.
func (b Broker) Has(kind *finding.Kind) bool {
	for _, c := range b.Checks {
		if c.Kind == kind {
			return true
		}
	}
	return false
}

// WhyUnreliable returns the reason why the broker's replicas may not be in the state that the metadata shows, or ""
// if there is none.
func (b Broker) WhyUnreliable() string {
	for _, c := range b.Checks {
		if kindEffects[c.Kind].unreliable {
			return c.Text
		}
	}
	if b.Silent != nil || b.State() == WrongAddress {
		return b.describe("it").Text
	}
	return ""
}
