package topicpages

import (
	"cmp"
	"fmt"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Writes returns a status label that says what a write to the partition waits for, or why writes are refused.
func (p *partition) Writes() statusLabel {
	if text := p.Stopped(); text != "" {
		return statusLabel{bad, "stopped", text}
	}
	leader := p.leader()
	switch {
	case p.Lead == nil && leader.Silent == nil && leader.Own == nil:
		return statusLabel{} // No broker was queried for a report.
	case p.Lead == nil:
		why := "it has not begun to lead yet"
		if leader.Silent != nil {
			why = leader.Silent.Error()
		}
		return statusLabel{warning, "unknown", fmt.Sprintf("broker %d is the leader, but %s", p.Leader, why)}
	case p.HighWatermark < p.End:
		return p.pendingLabel()
	}
	return p.idleLabel()
}

func (p *partition) leader() replica {
	if at := slices.IndexFunc(p.Rows, func(x replica) bool { return x.Role == leads }); at >= 0 {
		return p.Rows[at]
	}
	return replica{}
}

// pendingLabel says which replicas are delaying the oldest unacknowledged record, which is the record at the high
// watermark.
func (p *partition) pendingLabel() statusLabel {
	var silent, copying, syncing []kafka.BrokerID
	for _, x := range p.awaited() {
		switch {
		case x.Counted > p.HighWatermark:
		case x.BrokerState.IsOut():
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
	var ids, silent, unable []kafka.BrokerID
	for _, x := range p.awaited() {
		ids = append(ids, x.Broker)
		if x.BrokerState.IsOut() {
			silent = append(silent, x.Broker)
		}
		if x.DiskFull || x.Fault != "" {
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
