package lag

import (
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/ops/display"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
)

// Explanation is a Cause in the words that `group describe` and the console show. Its texts are safe for a terminal.
type Explanation struct {
	Name       string           `json:"cause"`
	Summary    string           `json:"summary"`
	Evidence   []string         `json:"evidence,omitempty"`
	Remedy     string           `json:"remedy"`
	Commands   []string         `json:"commands,omitempty"`
	Partitions []TopicPartition `json:"partitions,omitempty"`
}

var reasonNames = map[Reason]string{
	StuckSharePartition:    "stuck",
	ConsumerRefused:        "consumer refused",
	NotReady:               "not ready",
	DuplicateInstance:      "duplicate instance id",
	PollTimeout:            "poll timeout",
	RepeatedRejoins:        "repeated rebalances",
	RebalanceHeldUp:        "rebalance held up",
	RefusedJoin:            "join refused",
	DifferentSubscriptions: "different subscriptions",
	NoMembers:              "no members",
	OpenTransaction:        "open transaction",
	PendingOffsets:         "pending offsets",
	PendingRevocation:      "revocation pending",
	Rebalancing:            "rebalancing",
	Unassigned:             "not assigned",
	Undiscovered:           "not discovered",
	HotPartition:           "hot partition",
	ConsumerBehind:         "consumer behind",
	NoProgress:             "no progress committed",
	ExpiredUnread:          "expired unread",
	MayHaveExpired:         "may have expired",
	DroppedRecords:         "dropped",
	SlowShareGroup:         "old jobs",
	NoShareState:           "not begun",
	BeyondEnd:              "beyond the end",
	NoCommit:               "nothing committed",
	NoAnswer:               "no answer",
}

// IsObservation reports whether the reason only states what was seen, so that a healthy application can have it too.
func (r Reason) IsObservation() bool {
	return slices.Contains([]Reason{NoMembers, OpenTransaction, PendingOffsets, PendingRevocation, Rebalancing, Unassigned, Undiscovered,
		RepeatedRejoins, HotPartition, ConsumerBehind, NoProgress, SlowShareGroup, NoShareState, NoCommit}, r)
}

// String returns the name under which the manual lists the reason.
func (r Reason) String() string { return reasonNames[r] }

var remedies = map[Reason]string{
	ConsumerRefused: "Correct what the error names, and restart the consumers that have stopped.",
	NotReady: "A topic of the topology is missing, could not be created, or has the wrong number of partitions. The application's " +
		"log names it. Correct that, and restart the instances that have stopped.",
	DuplicateInstance: "Give each process its own group.instance.id, or stop one of them.",
	PollTimeout:       "If processing is slow, poll fewer records at a time (max.poll.records), or raise max.poll.interval.ms.",
	RepeatedRejoins: "Check whether the application keeps changing its subscription, or whether topics that match its pattern " +
		"keep being created and deleted.",
	RebalanceHeldUp: "A member that still sends heartbeats is busy or blocked between two polls: take a thread dump, or restart it. " +
		"A silent member is removed when its session expires.",
	RefusedJoin:            "Correct what the refusal names, and restart the client.",
	DifferentSubscriptions: "Subscribe all members to the same topics, or give each application its own group.id.",
	NoMembers: "A stopped application looks the same as a scheduled job between two runs, or as a consumer that uses assign() and " +
		"commits rarely. If consumers should be running, check them and their logs. They resume at the committed offsets.",
	OpenTransaction:   "Consumers with read_committed stop at the transaction's first record until it commits, aborts or times out.",
	PendingOffsets:    "A member that is newly assigned one of these partitions waits until the transaction ends.",
	PendingRevocation: "The old owner is busy between two polls. The coordinator removes it when its max.poll.interval.ms expires.",
	Rebalancing:       "A rebalance should take seconds. If rebalances are long or frequent, a member polls too late or keeps restarting.",
	Unassigned: "The group has committed offsets for these partitions, but no member is assigned the topic. If it should still " +
		"read the topic, check the application's subscription.",
	Undiscovered: "Consumers discover an added partition at their next metadata refresh, which takes up to five minutes by default. " +
		"To assign the partitions sooner, restart a member. If the partitions stay unassigned, check the group's assignor.",
	NoProgress: "The member may be blocked, fail at a record, commit rarely, or have only aborted records left. If it should " +
		"have committed by now, check its log and the next records.",
	HotPartition: "More members will not help, because only one reads a partition. Look for a frequent key, and spread its " +
		"records over more keys, or process them faster.",
	ConsumerBehind: "If the lag falls, the consumer is catching up. Otherwise it is slower than the producers, and more consumers " +
		"help, up to one for each partition.",
	ExpiredUnread: "Retention or DeleteRecords removed the records. The lag still includes them. The consumers resume according to " +
		"auto.offset.reset. With latest, they also skip the remaining records, unless you stop them and seek to the log start.",
	BeyondEnd: "The offsets were set by hand, or a recovery discarded records. The group may never read new records below these " +
		"offsets. Stop the consumers, and reset the offsets, for example to the log start.",
	NoCommit: "The consumers' auto.offset.reset decides where the group starts, except in a partition that was added after the " +
		"group's first commit in the topic. If members have been reading for a while, check their enable.auto.commit.",
	NoAnswer: "No broker reported the end offsets of these partitions. The table of partitions shows the reason for each.",
}

// causesShown limits the causes that ShownCauses returns.
const causesShown = 8

// ShownCauses returns the causes to show and the number omitted. The first cause of each reason is always kept, so
// that twenty lagging members cannot hide expired records.
func (g *Group) ShownCauses() (list []Cause, more int) {
	all := g.Causes()
	for i, c := range all {
		if len(list) < causesShown || c.Reason != all[i-1].Reason {
			list = append(list, c)
		}
	}
	return list, len(all) - len(list)
}

// ExplainCause puts one of the group's causes into words. The reasons that only share groups have get just a name.
func (g *Group) ExplainCause(c Cause) Explanation {
	x := Explanation{Name: c.Reason.String(), Remedy: remedies[c.Reason], Partitions: c.Places}
	for _, e := range c.Events[:min(len(c.Events), evidenceShown)] {
		x.Evidence = append(x.Evidence, g.eventSentence(e))
	}
	switch c.Reason {
	case ConsumerRefused:
		x.explainRefusedConsumer(c)
	case NotReady:
		x.Summary = "The streams group cannot process all its input"
		if g.History != nil && g.History.NotReady != "" {
			x.Evidence = append(x.Evidence, "Its members are told: "+display.Clean(g.History.NotReady))
			x.Remedy = "Correct that, and restart the instances that have stopped."
		}
	case DuplicateInstance, RefusedJoin:
		x.explainRefusal(g, c)
	case PollTimeout:
		x.Summary = "Members keep exceeding their max.poll.interval.ms (" + units.Millis(int64(c.Events[0].MaxPollMs)) + ")"
	case RepeatedRejoins:
		s := g.History.Rejoins
		x.Summary = fmt.Sprintf("Members have asked for at least %d rebalances in the last %s", s.Count,
			units.Millis(int64(g.History.Now-s.First)))
	case RebalanceHeldUp:
		x.explainWait(g.History.Wait)
	case HotPartition, ConsumerBehind, NoProgress:
		x.explainMemberLag(g, c)
		x.observeAccess(g, c)
	case NoMembers, Unassigned, NoCommit:
		x.explainPartitions(g, c)
		x.observeAccess(g, c)
	default:
		x.explainPartitions(g, c)
	}
	return x
}

func (x *Explanation) observe(format string, args ...any) {
	x.Evidence = append(x.Evidence, fmt.Sprintf(format, args...))
}

func (x *Explanation) suggest(c shell.Command) { x.Commands = append(x.Commands, c.String()) }

// explainPartitions covers the causes that follow from the offsets and the assignment alone.
func (x *Explanation) explainPartitions(g *Group, c Cause) {
	records, partitions := units.Plural(c.Records, "record"), units.Plural(len(c.Places), "partition")
	switch c.Reason {
	case DifferentSubscriptions:
		x.Summary, x.Evidence = "The members subscribe to different topics, and nobody reads "+partitions, slices.Clone(g.subscriptions)
		x.observe("These partitions have no owner, or an owner that does not subscribe to their topic.")
	case NoMembers:
		if !g.IsLagWhole() {
			records = "at least " + records
		}
		x.Summary = "The group has no members, with " + records + " left to read"
		if g.has(func(p PartitionLag) bool { return p.Lag > 0 && g.hasOutsideReader(p) }) {
			x.Summary += " in " + partitions
			x.observe("The lag of the other partitions is not counted, because a reset or a consumer that uses assign() has advanced them.")
		}
		x.observeUnowned(g, c)
	case OpenTransaction:
		x.Summary = "An open transaction holds back " + records
		if c.By == nil {
			x.observe("The transaction has just ended, or you may not describe it.")
		} else {
			x.observe("Transaction %s has been open for %s (%s).", c.By.Name, units.Millis(c.By.AgeMs), c.By.State)
		}
	case PendingOffsets:
		x.Summary = "An open transaction has sent offsets for the group"
		x.observe("The offsets take effect when %s commits. They have been pending for %s.", c.By.Name, units.Millis(c.By.AgeMs))
	case PendingRevocation:
		x.Summary = c.Member.label() + " has not released its revoked partitions"
		if c.Member.ReleasingMs >= 0 {
			x.observe("The new owner has waited for %s.", units.Millis(c.Member.ReleasingMs))
		}
	case Rebalancing:
		x.Summary = "The group is rebalancing: " + records + " in partitions that have no owner yet"
		x.observeUnowned(g, c)
	case Unassigned:
		x.Summary = "No member is assigned partitions with " + units.Plural(c.Records, "unread record")
		x.observeUnowned(g, c)
	case Undiscovered:
		x.Summary = "The members read the topic, but not its partitions with " + units.Plural(c.Records, "unread record")
	case ExpiredUnread:
		x.Summary = "Expired unread: " + units.Plural(c.Records, "offset") + " deleted before the group committed them"
		x.suggestStart(g, c)
	case BeyondEnd:
		x.Summary = "The group has committed offsets beyond the end of " + partitions
		x.suggestStart(g, c)
	case NoCommit:
		x.Summary = "The group has committed nothing in " + partitions + " with records"
		x.observeUnstarted(g, c)
	case NoAnswer:
		x.Summary = "The lag of " + partitions + " is unknown"
	}
}

// suggestStart suggests a seek to the log start of those of the cause's partitions that hold records.
func (x *Explanation) suggestStart(g *Group, c Cause) {
	byTopic := map[string][]int32{}
	for _, p := range g.partitionsAt(c.Places) {
		if p.Start < p.End && !g.IsShare() {
			byTopic[p.Topic] = append(byTopic[p.Topic], p.Partition)
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		x.suggest(g.seekCommand(topic, display.Joined(byTopic[topic], ","), "start"))
	}
}

func (m *Member) label() string {
	return clienthistory.Client{ClientID: m.Client, Host: m.Host}.Label()
}

// PartitionsText formats sorted partitions as ranges, such as "orders/0–3, orders/7". Only the first few ranges are
// listed.
func PartitionsText(places []TopicPartition) string {
	var runs []string
	for len(places) > 0 {
		first, n := places[0], 1
		for n < len(places) && places[n] == (TopicPartition{Topic: first.Topic, Partition: first.Partition + int32(n)}) {
			n++
		}
		run := first.label()
		if n > 1 {
			run += fmt.Sprintf("–%d", places[n-1].Partition)
		}
		runs, places = append(runs, run), places[n:]
	}
	return display.SomeNames(runs)
}

func (p TopicPartition) label() string {
	return fmt.Sprintf("%s/%d", display.Clean(p.Topic), p.Partition)
}
