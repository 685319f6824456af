package healthcheck

import "strings"

// Cause is the machine-readable code for what a check has found; Check.Reason is the text for operators. Causes are
// sent in a broker's status, so their values must never change. A check needs a cause only if some rule depends on
// it.
type Cause string

// These are the values of Cause.
const (
	NotServing    Cause = "not-serving"  // The broker is starting or stopping.
	NotAdmitted   Cause = "not-admitted" // The broker has no contact with the controller.
	WaitsToStop   Cause = "waits-to-stop"
	StorageFailed Cause = "storage-failed"
	DiskFull      Cause = "disk-full"
	DiskHangs     Cause = "disk-hangs"
	LogsClosed    Cause = "logs-closed"
	CorruptData   Cause = "corrupt-data"
	Diverged      Cause = "diverged"
	// TemporaryDirectory means that a reboot, or the removal of the broker's container, can empty the data
	// directory.
	TemporaryDirectory Cause = "temporary-directory"
	// Demoted means that the broker was demoted, and is kept in an ISR only where it is needed.
	Demoted Cause = "demoted"
	// Slow means that the broker in Check.Subject is slow but not demoted. SlowBeforeUpgrade means that only the
	// feature level prevents its demotion.
	Slow              Cause = "slow"
	SlowBeforeUpgrade Cause = "slow-before-upgrade"
	// CutOff means that most other members cannot reach the broker.
	CutOff Cause = "cut-off"
	// HoldsWeakAcks means that the leader in Check.Subject reaches too few replicas, and has acknowledged records
	// with acks=1 that they lack.
	HoldsWeakAcks Cause = "holds-weak-acks"
	// ConnectionLimit means that the broker refuses new clients because it has reached max.connections.
	ConnectionLimit Cause = "connection-limit"
	// DeletionHeld means that retention and compaction are suspended on all brokers.
	DeletionHeld Cause = "deletion-held"
	// UnknownGroup means that a topic's retention waits for a consumer group that does not exist. Check.Subject
	// names the topic and the group.
	UnknownGroup Cause = "unknown-group"
	// LongTransaction means that a long-running transaction of the producer in Check.Subject holds back
	// read_committed consumers.
	LongTransaction Cause = "long-transaction"
)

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

// causeEffect describes how a Cause affects the evaluation of the broker that reports it.
type causeEffect struct {
	availability Availability
	// unreliable is true if the broker may lack records that it should have according to the metadata, or may
	// accept no more.
	unreliable bool
}

var causeEffects = map[Cause]causeEffect{
	NotServing:    {availability: Joining, unreliable: true},
	NotAdmitted:   {availability: Joining, unreliable: true},
	WaitsToStop:   {availability: Leaving},
	CutOff:        {}, // For a broker that most others cannot reach, the broken peer links decide its availability instead.
	StorageFailed: {availability: Unwritable, unreliable: true},
	DiskFull:      {availability: Unwritable, unreliable: true},
	DiskHangs:     {availability: Unwritable, unreliable: true},
	LogsClosed:    {unreliable: true},
	CorruptData:   {unreliable: true},
	Diverged:      {unreliable: true},
}

// causeByCheckName maps the name of each check that can fail in only one way to its Cause. Older brokers send only
// the name.
var causeByCheckName = map[string]Cause{"serving": NotServing, "admitted": NotAdmitted, Stopping: WaitsToStop, "storage": StorageFailed,
	"disk space": DiskFull, "logs": LogsClosed, "data": CorruptData, "diverged": Diverged}

// EffectiveCause returns the check's Cause. If that field is not set, as by an older broker, the cause of a problem
// is derived from the check's name. It returns "" if there is no cause.
func (c Check) EffectiveCause() Cause {
	switch {
	case c.Cause != "":
		return c.Cause
	case !c.OK || c.Damage:
		return causeByCheckName[c.Name]
	// Brokers up to version 0.3 send no causes.
	case c.Name == "unsafe setting" && strings.Contains(c.Reason, "is a temporary directory"):
		return TemporaryDirectory
	}
	return ""
}

// AvailabilityOf returns the worst Availability that any of a broker's checks implies.
func AvailabilityOf(checks []Check) (worst Availability) {
	for _, c := range checks {
		e, known := causeEffects[c.EffectiveCause()]
		if !known && !c.OK && c.Cause != "" { // A newer broker reports a failure whose cause this version does not know.
			e.availability = Joining
		}
		worst = max(worst, e.availability)
	}
	return worst
}

// Has reports whether any of the broker's checks has found `cause`.
func (b Broker) Has(cause Cause) bool {
	for _, c := range b.Checks {
		if c.EffectiveCause() == cause {
			return true
		}
	}
	return false
}

// WhyUnreliable returns the reason why the broker's replicas may not be in the state that the metadata shows, or ""
// if there is none.
func (b Broker) WhyUnreliable() string {
	for _, c := range b.Checks {
		if causeEffects[c.EffectiveCause()].unreliable {
			return c.Reason
		}
	}
	if b.Silent != nil {
		return b.Silent.Error()
	}
	return ""
}
