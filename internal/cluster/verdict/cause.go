package verdict

import "strings"

// Cause is what a check has found, for programs; its Reason is for people. Causes travel in a broker's status, so
// their values never change. Only a check that some rule goes by needs one.
type Cause string

// The causes.
const (
	NotServing    Cause = "not-serving"  // it is starting or stopping
	NotAdmitted   Cause = "not-admitted" // it has no contact with the controller
	WaitsToStop   Cause = "waits-to-stop"
	StorageFailed Cause = "storage-failed"
	DiskFull      Cause = "disk-full"
	DiskHangs     Cause = "disk-hangs"
	LogsClosed    Cause = "logs-closed"
	CorruptData   Cause = "corrupt-data"
	Diverged      Cause = "diverged"
	// TemporaryDirectory: a boot, or the end of its container, can empty the data directory.
	TemporaryDirectory Cause = "temporary-directory"
	// Demoted: the broker is in an ISR only where it is needed.
	Demoted Cause = "demoted"
	// Slow: the broker in Subject is, and is not demoted. With SlowBeforeUpgrade only the feature level is in the way.
	Slow              Cause = "slow"
	SlowBeforeUpgrade Cause = "slow-before-upgrade"
	// CutOff: most other members cannot reach the broker.
	CutOff Cause = "cut-off"
	// HoldsWeakAcks: the leader in Subject reaches too few replicas, and has acknowledged records that they lack.
	HoldsWeakAcks Cause = "holds-weak-acks"
	// DeletionHeld: no broker deletes anything.
	DeletionHeld Cause = "deletion-held"
	// UnknownGroup: a topic waits for a group that does not exist. Subject names both.
	UnknownGroup Cause = "unknown-group"
	// LongTransaction: the transaction of the producer in Subject holds readers back.
	LongTransaction Cause = "long-transaction"
)

// Fitness is how far the cluster can count on a broker that runs. Later values are worse.
type Fitness int

const (
	// Fit brokers are counted on while others are stopped.
	Fit Fitness = iota
	// Joining ones are not counted on, but are worth waiting for.
	Joining
	// Leaving ones still store what they copy, and are not worth waiting for.
	Leaving
	// Unwritable ones store nothing, even where the metadata has them in sync.
	Unwritable
)

// effect is what a cause means for every verdict.
type effect struct {
	fitness Fitness
	// doubt: the broker may lack records that the metadata gives it, or take no more.
	doubt bool
}

var effects = map[Cause]effect{
	NotServing:    {fitness: Joining, doubt: true},
	NotAdmitted:   {fitness: Joining, doubt: true},
	WaitsToStop:   {fitness: Leaving},
	CutOff:        {}, // verdicts go by its links
	StorageFailed: {fitness: Unwritable, doubt: true},
	DiskFull:      {fitness: Unwritable, doubt: true},
	DiskHangs:     {fitness: Unwritable, doubt: true},
	LogsClosed:    {doubt: true},
	CorruptData:   {doubt: true},
	Diverged:      {doubt: true},
}

// onlyCauses are those of the checks that can fail in one way only. Older brokers send just these names.
var onlyCauses = map[string]Cause{"serving": NotServing, "admitted": NotAdmitted, Stopping: WaitsToStop, "storage": StorageFailed,
	"disk space": DiskFull, "logs": LogsClosed, "data": CorruptData, "diverged": Diverged}

// Found is the check's cause, also where that follows from its name; empty: it has none.
func (c Check) Found() Cause {
	switch {
	case c.Cause != "":
		return c.Cause
	case !c.OK || c.Damage:
		return onlyCauses[c.Name]
	case c.Name == "unsafe setting" && strings.Contains(c.Reason, "is a temporary directory"): // brokers up to 0.3 send no causes
		return TemporaryDirectory
	}
	return ""
}

// FitnessOf is that of a broker with these checks.
func FitnessOf(checks []Check) (worst Fitness) {
	for _, c := range checks {
		e, known := effects[c.Found()]
		if !known && !c.OK && c.Cause != "" { // a newer broker has found something that this version cannot judge
			e.fitness = Joining
		}
		worst = max(worst, e.fitness)
	}
	return worst
}

// Has reports whether one of the broker's checks has found that.
func (b Broker) Has(cause Cause) bool {
	for _, c := range b.Checks {
		if c.Found() == cause {
			return true
		}
	}
	return false
}

// Doubt is why the broker's replicas may not be what the metadata says; empty: there is no reason.
func (b Broker) Doubt() string {
	for _, c := range b.Checks {
		if effects[c.Found()].doubt {
			return c.Reason
		}
	}
	return b.Silent
}
