package topicpages

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/cluster/healthcheck"
	"holdfast/internal/protocol/kafka"
)

// Writes returns a status label that says what a write to the partition waits for, or why writes are refused.
func (p *partition) Writes() statusLabel {
	if text := p.forHealthCheck().Writes(); text != "" {
		return statusLabel{bad, "stopped", text}
	}
	leader := p.leader()
	switch {
	case p.Lead == nil && leader.Silent == nil && leader.Durable == unknown && leader.Fault == "":
		return statusLabel{} // No broker was queried for a report.
	case p.Lead == nil:
		why := cmp.Or(leader.Fault, "it has not begun to lead yet")
		if leader.Silent != nil {
			why = leader.Silent.Error()
		}
		return statusLabel{warning, "unknown", fmt.Sprintf("broker %d is the leader, but %s", p.Leader, why)}
	case p.Lead.Refused != "" && leader.diskFull:
		return statusLabel{bad, "stopped", fmt.Sprintf("writes are refused (%s): the disk of broker %d is full", p.Lead.Refused, p.Leader)}
	case p.Lead.Refused != "":
		why := cmp.Or(leader.Fault, "see the leader's page for its status")
		return statusLabel{bad, "stopped", fmt.Sprintf("writes are refused (%s): %s", p.Lead.Refused, why)}
	case p.HighWatermark < p.End:
		return p.pendingLabel()
	}
	return p.idleLabel()
}

// forHealthCheck converts the partition into the form that the health check uses to decide whether writes are
// refused. Writes that are merely delayed are explained by pendingLabel.
func (p *partition) forHealthCheck() *healthcheck.Partition {
	v := &healthcheck.Partition{Leader: kafka.BrokerID(p.Leader), MinISR: p.MinISR, Electable: p.electable,
		Suspended: p.Lead != nil && p.Lead.Suspended}
	if p.Lead != nil {
		v.RefusesFor = p.Lead.RefusesFor
	}
	for _, x := range p.Replicas {
		id, member := kafka.BrokerID(x.Broker), x.Role == leads || x.Role == inSync
		if member {
			v.ISR = append(v.ISR, id)
		}
		if x.diskFull && x.Role != leads { // A leader with a full disk reports the refusal itself.
			x.Fault = cmp.Or(x.Fault, "its disk is full")
		}
		v.States = append(v.States, healthcheck.Replica{Broker: id, InSync: member, Lacks: p.lagOf(x), Down: x.Down, Silent: x.Silent,
			Fault: x.Fault})
	}
	return v
}

func (p *partition) leader() replica {
	if at := slices.IndexFunc(p.Replicas, func(x replica) bool { return x.Role == leads }); at >= 0 {
		return p.Replicas[at]
	}
	return replica{Durable: unknown}
}

// pendingLabel says which replicas are delaying the oldest unacknowledged record, which is the record at the high
// watermark.
func (p *partition) pendingLabel() statusLabel {
	var silent, copying, syncing []int32
	for _, x := range p.awaited() {
		switch {
		case p.effectiveEnd(x) > p.HighWatermark:
		case x.isAbsent():
			silent = append(silent, x.Broker)
		case x.Received <= p.HighWatermark:
			copying = append(copying, x.Broker)
		default:
			syncing = append(syncing, x.Broker)
		}
	}
	text := fmt.Sprintf("offset %d waits for ", p.HighWatermark)
	if silent != nil {
		return statusLabel{warning, "waiting", text + brokersText(silent) + ", which did not answer. " +
			"Writes continue after an answer arrives, or after the ISR has shrunk"}
	}
	var causes []string
	if copying != nil {
		causes = append(causes, brokersText(copying)+" to copy it")
	}
	if syncing != nil {
		causes = append(causes, brokersText(syncing)+" to write it to disk")
	}
	return statusLabel{busy, "waiting", text + cmp.Or(joinWithAnd(causes), "the followers to report to the new leader")}
}

// idleLabel says what the next write will wait for, when no write is pending.
func (p *partition) idleLabel() statusLabel {
	var ids, silent, unable []int32
	for _, x := range p.awaited() {
		ids = append(ids, x.Broker)
		if x.isAbsent() {
			silent = append(silent, x.Broker)
		}
		if x.diskFull || x.Fault != "" {
			unable = append(unable, x.Broker)
		}
	}
	slices.Sort(ids)
	switch {
	case silent != nil:
		return statusLabel{warning, "would wait", "the next write waits for " + brokersText(silent) + ", which did not answer"}
	case unable != nil:
		return statusLabel{warning, "would wait", brokersText(unable) +
			" cannot store the next write, and must leave the ISR first"}
	case p.isMirror:
		return statusLabel{good, "mirror", "producers are refused; mirrored records are stored on " + brokersText(ids)}
	case p.PageCache:
		return statusLabel{good, "ready", "the next write is acknowledged once it is in the memory of " + brokersText(ids)}
	}
	return statusLabel{good, "ready", "the next write is acknowledged once it is on disk at " + brokersText(ids)}
}

// isAbsent reports whether the replica's broker is down or unresponsive. It is false for a broker that merely
// cannot send a report, such as an older version.
func (x replica) isAbsent() bool { return x.Down || errors.Is(x.Silent, healthcheck.ErrNoAnswer) }
