package risk

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/protocol/kafka"
)

// Impairment is the reason why a broker is fenced, out of sync or unable to store records although its process is
// running. Advising the operator to start the broker or to wait would not help.
type Impairment uint8

// These are the values of Impairment.
const (
	Unimpaired Impairment = iota
	Demoted
	DiskHangs
	DiskFull
	DiskFailed // The disk has returned an error, so the broker has stopped writing to it.
)

// diskFaults holds the description and the advice for each Impairment that keeps a broker from storing records. Both
// are formats that take the broker's id.
var diskFaults = map[Impairment]struct{ why, advice string }{
	DiskHangs:  {"the disk of broker %d hangs", "check the volume of broker %d"},
	DiskFull:   {"the disk of broker %d is full", "free disk space on broker %d"},
	DiskFailed: {"the disk of broker %d has failed", "check the disk of broker %d and restart it"},
}

func (m members) hasDiskFault(id kafka.BrokerID) bool {
	_, has := diskFaults[m[id].Impairment]
	return has
}

// stores reports whether the broker can store records now. The metadata can keep a broker that cannot in an ISR.
func (m members) stores(id kafka.BrokerID) bool { return m.runs(id) && !m.hasDiskFault(id) }

// connectionFindings returns a finding if some brokers refuse new clients.
func (m members) connectionFindings() []finding.Finding {
	ids := m.where(func(x Member) bool { return x.AtConnectionLimit })
	if len(ids) == 0 {
		return nil
	}
	return []finding.Finding{finding.ConnectionLimit.With(finding.Finding{Severity: finding.Warning,
		Text: "new clients cannot connect to " + brokers(ids, "and"),
		Why:  "the limit on connections (max.connections) is reached", Fix: "find the client that holds the connections, and restart it",
		Commands: []string{"holdfast cluster connections"}})}
}

// nameFindings returns a finding if some members would not find the others after a restart.
func (m members) nameFindings() []finding.Finding {
	ids := m.where(func(x Member) bool { return x.LacksNames })
	if len(ids) == 0 {
		return nil
	}
	return []finding.Finding{finding.NameDenied.With(finding.Finding{Severity: finding.Warning,
		Text: brokers(ids, "and") + " may not rejoin after a restart", Why: `the DNS answers "no such host" for other brokers`,
		Fix: "repair the DNS before you restart a broker", Commands: []string{"holdfast cluster health"}})}
}

// Outage is the word for a way of being down, and a format for the advice that takes the brokers' names.
type Outage struct{ Word, Advice string }

// Stopped is the Outage of a broker whose process does not run.
var Stopped = Outage{"down", "start %s"}

// whyDown returns a description of the members that are down or have a disk fault, and advice on how to bring
// them back.
func (m members) whyDown(down []kafka.BrokerID) (why, advice string) {
	var whys, steps []string
	for rest := slices.DeleteFunc(slices.Clone(down), m.hasDiskFault); len(rest) > 0; {
		outage := cmp.Or(m[rest[0]].Outage, Stopped)
		alike := slices.DeleteFunc(slices.Clone(rest), func(id kafka.BrokerID) bool { return cmp.Or(m[id].Outage, Stopped) != outage })
		whys = append(whys, brokersAre(alike, outage.Word))
		steps = append(steps, fmt.Sprintf(outage.Advice, brokers(alike, "and")))
		rest = slices.DeleteFunc(rest, func(id kafka.BrokerID) bool { return slices.Contains(alike, id) })
	}
	for _, id := range down {
		if fault, has := diskFaults[m[id].Impairment]; has {
			whys = append(whys, fmt.Sprintf(fault.why, id))
			steps = append(steps, fmt.Sprintf(fault.advice, id))
		}
	}
	return strings.Join(whys, ", and "), strings.Join(steps, ", and ")
}

// ExplainDiverged returns a description of brokers with diverged replicas, and advice on what to do. The steps depend on
// why a replica has diverged, so the advice points to the broker's own finding, which has them.
func ExplainDiverged(ids []kafka.BrokerID) (why, advice string) {
	who := brokers(sorted(ids), "and")
	return "a replica on " + who + " has diverged, and does not catch up by itself",
		"keep the data directory of " + who + ", and take the steps in the `diverged` line of `holdfast cluster health`"
}

// whyBehind returns a description of running brokers that are out of sync, and advice on how to bring them back
// into the ISR.
func (m members) whyBehind(behind []kafka.BrokerID) (why, advice string) {
	at := slices.IndexFunc(behind, func(id kafka.BrokerID) bool { return m[id].Impairment == Demoted })
	if at < 0 {
		return brokersAre(behind, "not in sync"), "stop no broker until the replicas have caught up"
	}
	why = fmt.Sprintf("broker %d is demoted, and would have to catch up first", behind[at])
	if others := slices.Concat(behind[:at], behind[at+1:]); len(others) > 0 {
		why = brokersAre(others, "not in sync") + ", and " + why
	}
	return why, fmt.Sprintf("check its disk and its network; `holdfast cluster promote %d` brings it back", behind[at])
}
