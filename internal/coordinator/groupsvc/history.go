package groupsvc

import (
	"cmp"
	"log/slog"
	"slices"
	"sync"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/purgatory"
)

// eventLinesPerMinute limits the log lines about the members of all groups together.
const eventLinesPerMinute = 300

// eventLog counts and logs the events of all groups on this broker.
type eventLog struct {
	mu         sync.Mutex
	rebalances map[clienthistory.Kind]int64
	refusals   int64
	budget     clienthistory.LogBudget
	unlogged   int // the events that the budget has left out since the last line
}

func (l *eventLog) add(log *slog.Logger, a clienthistory.Activity) {
	if len(a.Lines)+len(a.Rebalances) == 0 && a.Refusals == 0 {
		return
	}
	for _, line := range l.count(a) {
		logEvent(log, line)
	}
}

// count adds the activity to the totals, and returns the lines that the budget allows.
func (l *eventLog) count(a clienthistory.Activity) (allowed []clienthistory.Line) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rebalances == nil {
		l.rebalances = map[clienthistory.Kind]int64{}
	}
	for kind, n := range a.Rebalances {
		l.rebalances[kind] += n
	}
	l.refusals += a.Refusals
	for _, line := range a.Lines {
		if !l.budget.Take(line.Time, eventLinesPerMinute) {
			l.unlogged += 1 + line.Unlogged
			continue
		}
		line.Unlogged, l.unlogged = line.Unlogged+l.unlogged, 0
		allowed = append(allowed, line)
	}
	return allowed
}

func logEvent(log *slog.Logger, line clienthistory.Line) {
	message, args := "a group's members have changed", []any{"group", line.Group, "reason", string(line.Kind)}
	switch {
	case line.StartsRebalance:
		message = "a group rebalances"
	case line.Kind == clienthistory.Refused:
		message, args = "a group has refused a member", append(args, "error", line.Code.String())
	}
	for _, field := range [][2]string{{"member", line.Member}, {"instance", line.Instance}, {"client_id", line.ClientID},
		{"host", line.Host}, {"other_host", line.Other.Host}, {"client_reason", line.ClientReason}, {"detail", line.Detail},
		{"request", string(line.Request)}} {
		if field[1] != "" {
			args = append(args, field[0], field[1])
		}
	}
	if line.Unlogged > 0 {
		args = append(args, "events_not_logged", line.Unlogged)
	}
	log.Info(message, args...)
}

// EventCounts returns the rebalances by reason, and the refused joins, since this broker started.
func (c *Coordinator) EventCounts() (rebalances map[string]int64, refusals int64) {
	c.events.mu.Lock()
	defer c.events.mu.Unlock()
	rebalances = map[string]int64{}
	for _, kind := range clienthistory.RebalanceKinds {
		rebalances[string(kind)] = c.events.rebalances[kind]
	}
	return rebalances, c.events.refusals
}

// Storms returns the groups on this broker that keep rebalancing, with their offsets, sorted by name.
func (c *Coordinator) Storms(wall kafka.Timestamp) (all []clienthistory.Storm) {
	for _, s := range c.host.Shards() {
		s.Inspect(func(m *groups) { all = append(all, m.Storms(wall)...) })
	}
	slices.SortFunc(all, func(a, b clienthistory.Storm) int { return cmp.Compare(a.Group, b.Group) })
	return all
}

// RaiseToLastCommits raises the time of each topic in `last` to that of the latest commit of a group that is loaded on this broker.
func (c *Coordinator) RaiseToLastCommits(last map[kafka.TopicID]kafka.Timestamp) {
	for _, s := range c.host.Shards() {
		s.Inspect(func(m *groups) { m.RaiseToLastCommits(last) })
	}
}

// NoteRefusal records a join that was refused before it reached the coordinator. The client must be authorized to join
// the group.
func (c *Coordinator) NoteRefusal(name string, e clienthistory.Event) {
	c.shardOf(name).Command(func(m *groups, now kafka.Timestamp) group.Effects { return m.NoteRefusal(now, name, e) })
}

// NoteRequest records the result of a heartbeat or a commit. The client need not be authorized.
func (c *Coordinator) NoteRequest(name string, r clienthistory.Request) {
	if r.Code == kafka.ErrNone || clienthistory.IsLastingRefusal(r.Code) {
		c.shardOf(name).Command(func(m *groups, now kafka.Timestamp) group.Effects { return m.NoteRequest(now, name, r) })
	}
}

// Described is a group's description with its history.
type Described struct {
	Group   wire.DescribeGroupsResponseGroup
	History clienthistory.Report
	// Senders and Topics are the results of group.Machine.Senders.
	Senders []clienthistory.Sender
	Topics  []string
	// Deleted is the set of deleted topics in which the group has offsets.
	Deleted map[kafka.TopicID]bool
	// Topology has the topics that History.NotReady may name.
	Topology []string
}

// DescribeHistory works like DescribeMissed, and adds the group's history. The ticket's value is a Described.
func (c *Coordinator) DescribeHistory(w *purgatory.Waiter, version int16, name string) *Ticket {
	return coordruntime.Read(c.shardOf(name), w, func(m *groups) group.Read[Described] {
		read := m.DescribeMissed(version, name)
		senders, topics := m.Senders(name)
		described := Described{read.Value, m.Report(m.moment.Now, name), senders, topics, m.DeletedTopicsOf(name), nil}
		described.History.NotReady, described.Topology = m.WhyNotReady(name)
		return group.Read[Described]{After: read.After, Value: described}
	})
}
