package lag

import (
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

func (g *Group) streakText(s clienthistory.Streak) string {
	return fmt.Sprintf("at least %d times in the last %s", s.Count, units.Millis(int64(g.History.Now-s.First)))
}

// firstPartitions returns the offsets of the first few partitions of a cause.
func (g *Group) firstPartitions(c Cause) []PartitionLag {
	return g.partitionsAt(c.Places[:min(len(c.Places), evidenceShown)])
}

func (g *Group) partitionsAt(places []TopicPartition) (list []PartitionLag) {
	for _, at := range places {
		if i, ok := slices.BinarySearchFunc(g.Offsets, PartitionLag{TopicPartition: at}, byPartition); ok {
			list = append(list, g.Offsets[i])
		}
	}
	return list
}

func (x *Explanation) explainRefusal(c Cause) {
	e := c.Events[0]
	x.Summary = "The group has refused " + e.Label()
	switch {
	case c.Reason == DuplicateInstance:
		x.Summary = fmt.Sprintf("Two processes have used the group.instance.id %q", e.Instance)
		if e.Code == kafka.ErrUnreleasedInstanceID {
			x.Remedy += " If the first has crashed, the second can join when the session of the first expires."
		}
	case e.Code == kafka.ErrInconsistentGroupProtocol:
		x.Remedy = "All members need the same protocol type and a common assignor (partition.assignment.strategy). To change the " +
			"assignor, deploy all members with both first, or stop them all."
	case e.Code == kafka.ErrUnsupportedAssignor:
		x.Remedy = "Set the client's group.remote.assignor to an accepted assignor, or remove the setting."
	}
}

func (x *Explanation) explainDepartures(g *Group, c Cause) {
	often, latest := g.streakText(g.History.Rounds), c.Events[0]
	limit := "max.poll.interval.ms (" + units.Millis(int64(latest.MaxPollMs)) + ")"
	switch {
	case c.Reason == PoisonRecord:
		x.Summary = "Members keep leaving while a committed offset does not advance: " + often
	case c.Reason == MembersLeaving:
		x.Summary = "Members keep leaving: " + often
	case latest.IsPollTimeout():
		x.Summary = "Members keep leaving because they exceed " + limit + ": " + often
	default:
		x.Summary = "Members keep leaving, possibly because they exceed " + limit + ": " + often
		x.observe("Each left after more than that time and gave no reason. A consumer that is closed looks the same, so check its log.")
	}
	for _, p := range g.firstPartitions(c) {
		x.observeUnchanged(g, p)
	}
	if c.Reason == PoisonRecord && len(c.Places) > 1 {
		x.observe("The broker cannot tell which of these %d partitions makes the members fail.", len(c.Places))
	}
}

// observeUnchanged says since when the committed offset of p has not advanced, and suggests reading the record there.
func (x *Explanation) observeUnchanged(g *Group, p PartitionLag) {
	since := time.UnixMilli(int64(g.History.Now) - p.UnchangedMs).UTC().Format(time.RFC3339)
	x.observe("The committed offset of %s has been %d since %s (%s) or earlier, with %s waiting.", p.label(), p.Committed, since,
		units.Millis(p.UnchangedMs), units.Plural(p.Lag, "record"))
	x.suggest(readCommand(p, 1))
}

// observeLastMove says for how long none of a cause's committed offsets has changed, if the coordinator knows that.
func (x *Explanation) observeLastMove(g *Group, c Cause) {
	var ages []int64
	for _, p := range g.partitionsAt(c.Places) {
		ages = append(ages, p.UnchangedMs)
	}
	if len(ages) > 0 && slices.Min(ages) >= time.Minute.Milliseconds() {
		x.observe("The committed offsets of these partitions have not changed for %s.", units.Millis(slices.Min(ages)))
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
	who := "A consumer that is no member"
	if c.Member != nil {
		who = c.Member.label()
	}
	switch c.Reason {
	case StalledPartition, NoProgress:
		x.Summary = fmt.Sprintf("%s is in the group, but has recently committed no progress in %s", who, PartitionsText(c.Places))
		for _, p := range g.firstPartitions(c) {
			x.observeUnchanged(g, p)
		}
		x.observe("The owner is member %s.", display.Clean(c.Member.Member))
		if c.Reason == StalledPartition {
			x.observe("It does commit progress in another partition.")
		}
	case HotPartition:
		x.Summary = fmt.Sprintf("One partition gets most records of its topic, and %s is %s behind", who, units.Millis(c.BehindMs))
		for _, p := range g.firstPartitions(c) {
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
		if c.Member != nil && len(g.Members) > 1 && !g.has(func(p PartitionLag) bool {
			return p.Member != c.Member.Member && !p.IsIdle() && (p.BehindMs == Unknown || p.BehindMs >= NormalDelay.Milliseconds())
		}) {
			x.observe("No other member is behind.")
		}
	}
}
