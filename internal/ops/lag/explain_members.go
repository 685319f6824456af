package lag

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// evidenceShown limits the events, and the partitions, that one Explanation describes.
const evidenceShown = 3

func (g *Group) partitionsAt(places []TopicPartition) (list []PartitionLag) {
	for _, at := range places {
		if i, ok := slices.BinarySearchFunc(g.Offsets, PartitionLag{TopicPartition: at}, byPartition); ok {
			list = append(list, g.Offsets[i])
		}
	}
	return list
}

func (x *Explanation) explainRefusal(g *Group, c Cause) {
	e := c.Events[0]
	x.Summary = "The group has refused " + e.Label()
	switch {
	case c.Reason == DuplicateInstance:
		x.Summary = fmt.Sprintf("Two processes have used the group.instance.id %q", e.Instance)
		if e.Code == kafka.ErrUnreleasedInstanceID {
			x.Remedy += " If the first has crashed, the second can join when the session of the first expires."
		}
	case e.Code == kafka.ErrInconsistentGroupProtocol && g.Type == Streams:
		x.Remedy = "All members of a streams group need group.protocol=streams. To change the protocol, stop them all."
	case e.Code == kafka.ErrInconsistentGroupProtocol:
		x.Remedy = "All members need the same protocol type and a common assignor (partition.assignment.strategy). To change the " +
			"assignor, deploy all members with both first, or stop them all."
	case e.Code == kafka.ErrUnsupportedAssignor:
		x.Remedy = "Set the client's group.remote.assignor to an accepted assignor, or remove the setting."
	}
}

// observeStandstill says since when the offsets of some partitions have not advanced, the oldest first, and how many
// members have gone meanwhile. It suggests reading the next record of each.
func (x *Explanation) observeStandstill(g *Group, partitions []PartitionLag) {
	slices.SortStableFunc(partitions, func(a, b PartitionLag) int { return cmp.Compare(b.standstillMs(), a.standstillMs()) })
	for _, p := range partitions[:min(len(partitions), evidenceShown)] {
		since := time.UnixMilli(int64(g.History.Now) - p.UnchangedMs).UTC().Format(time.RFC3339)
		departures := ""
		if n := g.departuresDuring(p); n > 0 {
			departures = fmt.Sprintf(" At least %s left while the next record waited.", units.PluralAs(n, "member has", "members have"))
		}
		x.observe("The committed offset of %s has been %d since %s (%s) or earlier, with %s waiting.%s", p.label(), p.Committed, since,
			units.Millis(p.UnchangedMs), units.Plural(p.Lag, "record"), departures)
		x.suggest(readCommand(p, 1))
	}
}

// observeUnowned says for how long the offsets of partitions without an owner have not changed. It names those at which
// several members have come and gone.
func (x *Explanation) observeUnowned(g *Group, c Cause) {
	all := g.partitionsAt(c.Places)
	if tried := slices.DeleteFunc(slices.Clone(all), func(p PartitionLag) bool { return g.departuresDuring(p) < 2 }); len(tried) > 0 {
		x.observeStandstill(g, tried)
	} else if len(all) > 0 {
		last := slices.MinFunc(all, func(a, b PartitionLag) int { return cmp.Compare(a.UnchangedMs, b.UnchangedMs) })
		if last.UnchangedMs >= time.Minute.Milliseconds() {
			x.observe("The committed offsets of these partitions have not changed for %s.", units.Millis(last.UnchangedMs))
		}
	}
}

// observeUnstarted says how many members have lately gone from a group that has committed nothing in some partitions, if
// several have. It suggests reading the first record of each.
func (x *Explanation) observeUnstarted(g *Group, c Cause) {
	departures := g.departuresWithin(longestCommitInterval)
	if departures < 2 {
		return
	}
	x.observe("At least %d members have left in the last %s.", departures, units.Duration(longestCommitInterval))
	for _, p := range g.partitionsAt(c.Places[:min(len(c.Places), evidenceShown)]) {
		x.suggest(readCommand(p, 1))
	}
}

func readCommand(p PartitionLag, records int64) shell.Command {
	c, from := shell.Holdfast("consume", p.Topic).With("-p", p.Partition), max(p.Committed, p.Start)
	if p.mayBeAborted { // Without an end, the command would wait if only aborted records are left.
		return c.With("-o", fmt.Sprint(from, ":", p.End), "-n", records, "-O", "jsonl", "--read-committed")
	}
	return c.With("-o", from, "-n", records, "-O", "jsonl")
}

func (x *Explanation) explainWait(w clienthistory.Wait) {
	x.Summary = fmt.Sprintf("The rebalance has waited %s for %s", units.Millis(w.ElapsedMs), units.Plural(w.Count, "member"))
	owed := "has not rejoined"
	if w.ForAssignment {
		owed = "leads the group and has not sent the assignment"
	}
	for _, m := range w.Members {
		if m.SilentMs < 0 {
			x.observe("A new client got the member id %s and has not joined with it.", display.Clean(m.Member))
			continue
		}
		x.observe("%s (member %s) %s. It was last heard %s ago.", m.Label(), display.Clean(m.Member), owed, units.Millis(m.SilentMs))
	}
	x.observe("The coordinator waits for up to %s more.", units.Millis(w.RemainingMs))
}

func (x *Explanation) explainMemberLag(g *Group, c Cause) {
	who := "The group"
	if c.Member != nil {
		who = c.Member.label()
	}
	switch c.Reason {
	case NoProgress:
		x.Summary = fmt.Sprintf("%s is in the group, but has recently committed no progress in %s", who, PartitionsText(c.Places))
		x.observeStandstill(g, g.partitionsAt(c.Places))
		x.observe("The owner is member %s.", display.Clean(c.Member.Member))
	case HotPartition:
		x.Summary = fmt.Sprintf("One partition gets most records of its topic, and %s is %s behind", who, units.Millis(c.BehindMs))
		for _, p := range g.partitionsAt(c.Places[:min(len(c.Places), evidenceShown)]) {
			const sample = 20
			x.observe("In the last %s, %s got %d of the topic's %d records (%d%%).", units.Millis(p.Hot.WindowMs), p.label(),
				p.Hot.Records, p.Hot.TopicRecords, 100*p.Hot.Records/p.Hot.TopicRecords)
			x.suggest(readCommand(p, min(sample, p.Lag)))
		}
	default:
		var waitedMs int64
		for _, p := range g.partitionsAt(c.Places) {
			waitedMs = max(waitedMs, p.WaitedMs)
		}
		x.Summary = fmt.Sprintf("%s is %s behind, and the oldest has waited for at least %s", who, units.Plural(c.Records, "record"),
			units.Millis(waitedMs))
		if c.Member == nil {
			x.observe("No member owns these partitions. Their offsets were last advanced by a reset, or by a consumer that uses assign().")
			x.Remedy = "After a reset, start the consumers. If one is running and the lag does not fall, it is slower than the producers."
		}
		if c.Member != nil && len(g.Members) > 1 && !g.has(func(p PartitionLag) bool {
			return p.Member != c.Member.Member && !p.IsIdle() && (p.BehindMs == Unknown || p.BehindMs >= NormalDelay.Milliseconds())
		}) {
			x.observe("No other member is behind.")
		}
	}
}
