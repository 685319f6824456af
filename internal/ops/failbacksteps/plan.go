package failbacksteps

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/protocol/kafka"
)

// Failback fails some promoted topics of a link back to the source cluster.
type Failback struct {
	Link cutover.Link
	// Source is a client of the source cluster that may write there and uses acks=all. It may be nil only for
	// aborting a failback.
	Source *kgo.Client
	Topics cutover.TopicSelector
	// Groups names groups to fail back even if they read none of the topics.
	Groups []string
}

// Plan is what a failback would do, or has done.
type Plan struct {
	Link   string  `json:"link"`
	Topics []Topic `json:"topics"`
	// Before names the selected topics that an earlier run has failed back.
	Before []string `json:"returned_before,omitzero"`
	// Lost names the topics that were failed back earlier, and of which the source has lost records since.
	Lost []string `json:"lost_at_source,omitzero"`
	// Unchecked names the topics that were failed back earlier and cannot be checked for losses, because the source
	// has deleted or compacted the last failed-back record.
	Unchecked []string              `json:"unchecked,omitzero"`
	Groups    []failback.GroupReset `json:"groups,omitzero"`
	// Staying names the groups whose offsets in mirrors are not copied to the source, because they have members or
	// the operator named other groups.
	Staying   []string            `json:"staying,omitzero"`
	Obstacles []failback.Obstacle `json:"obstacles,omitzero"`
	Schemas   Schemas             `json:"schemas,omitzero"`
	// Redeliveries says which jobs the returning share groups get again. Differences lists what else will differ at
	// the source.
	Redeliveries []mirrorsource.Redelivery `json:"redeliveries,omitzero"`
	Differences  []Difference              `json:"differences,omitzero"`
	// Closed is true if some of the topics are closed for local writes. Returned is true once the source has
	// everything, so that clients can start there.
	Closed   bool `json:"closed"`
	Returned bool `json:"returned"`

	snapshot failbackSnapshot
	// ends says where the failed-back records that the source already has end. groupDigests is copied from
	// failback.GroupPlan.
	ends         failbackEnds
	groupDigests map[string][]uint64
	// undecided holds the groups that have offsets pending in open transactions. The failback waits for those
	// transactions after it has closed the topics.
	undecided []failback.Obstacle
}

// Topic is the entry for one topic in a failback Plan.
type Topic struct {
	Topic string `json:"topic"`
	// Records counts the records committed since the promotion. Present counts how many of them the source already
	// has.
	Records int64 `json:"records"`
	Present int64 `json:"present"`
	Bytes   int64 `json:"bytes"`
	// Adds is the number of partitions that the failback adds at the source. Surplus is the number of source
	// partitions that this cluster lacks.
	Adds       int    `json:"adds_partitions,omitzero"`
	Surplus    int    `json:"surplus_partitions,omitzero"`
	Partitions []Span `json:"partitions"`
	// Compacted is true if compaction may have removed records that newer records with the same keys replace.
	Compacted bool `json:"compacted,omitzero"`
}

// Span maps the local offsets [From, To) of a partition to the offsets [SourceFrom, SourceTo) that their records
// get at the source.
type Span struct {
	Partition  kafka.PartitionIndex `json:"partition"`
	From       kafka.Offset         `json:"from"`
	To         kafka.Offset         `json:"to"`
	SourceFrom kafka.Offset         `json:"source_from"`
	SourceTo   kafka.Offset         `json:"source_to"`
}

// Differs reports whether the local offset range differs from the range at the source, so that a record or the log
// end gets another offset.
func (s Span) Differs() bool { return s.From != s.SourceFrom || s.To != s.SourceTo }

// IsDue reports whether any topic or group is left to fail back.
func (p Plan) IsDue() bool { return len(p.Topics)+len(p.Groups) > 0 }

// keepOrCopy is the advice for a topic that cannot fail back. The copy needs another name, because the link reports
// every write to the source's topic as a late record.
const keepOrCopy = "Keep the topic here, and leave it out with --exclude. To copy it with consume and produce, create a topic with " +
	"another name at the source: `cluster health` takes writes to the old topic for those of a forgotten producer"

var fixes = map[mirrorsource.Cause]string{
	mirrorcall.SchemasRefused: "If no record of these topics has that id, set mirror.link.LINK.schemas=none",

	failback.Written: "Stop that producer. The source's records cannot be taken away, so these topics cannot go back: " +
		"keep them here. `holdfast mirror losses LINK` shows whether those records are saved here",
	failback.Diverged: "The two logs do not fit together. " + keepOrCopy,
	failback.Removed:  "The time for a failback is over. " + keepOrCopy,
	failback.Recompacted: "Each replica compacts by itself, so if the partition has a new leader here, let the earlier leader " +
		"lead again. Otherwise the rest cannot follow. " + keepOrCopy,
	failback.Expires:    "Raise that setting of the topic at the source",
	failback.Trimmed:    "This cluster still has them. Keep the topic here",
	failback.Unfit:      "Change that at the source",
	failback.Unread:     "Let the group read them here first",
	failback.Undecided:  "Stop the producers here; `holdfast txn list` names the open transactions, and --wait waits longer",
	failback.GroupUnfit: "Put that right, or delete the group here if nobody needs it",

	mirrorsource.HasMembers:   "Stop these consumers. One that was killed stays a member until its session.timeout.ms is over",
	mirrorsource.Forbidden:    "Grant that permission, or use another login; the page on failback lists the permissions",
	mirrorsource.LoginRefused: "Correct the login",
	mirrorsource.OtherCluster: "Correct --source-brokers",
	mirrorsource.Missing:      "Keep the topic here, or copy it to a new topic there with consume and produce",
	mirrorsource.Recreated:    "Keep the topic here, or copy it to the new topic with consume and produce",
	mirrorsource.Corrupt:      "Let another replica lead where the damage is",
	mirrorsource.OldFormat:    "Raise message.format.version at the source",
}

// Fix returns the advice for the operator on how to resolve a failback obstacle with the given cause.
func Fix(link string, cause mirrorsource.Cause) string {
	return strings.ReplaceAll(cmp.Or(fixes[cause], "Run the command again; --wait waits longer"), "LINK", link)
}

// isPermanent reports whether retrying cannot resolve an error with this cause.
func isPermanent(cause mirrorsource.Cause) bool { return fixes[cause] != "" }

// permanentError returns err with its cause if retrying cannot resolve it, and otherwise nil.
func permanentError(err error) *mirrorsource.Error {
	if why, is := errors.AsType[*mirrorsource.Error](err); is && isPermanent(why.Cause) {
		return why
	}
	return nil
}

// retry calls `try` until it succeeds, fails permanently, or the link's timeout has elapsed.
func (w Failback) retry(ctx context.Context, try func() error) (last error) {
	_, err := w.Link.Await(ctx, func() (string, error) {
		if last = try(); permanentError(last) != nil {
			return "", nil
		}
		return "", last
	})
	return cmp.Or(err, last)
}

// Plan runs all checks for a failback and changes nothing. It counts the records that are committed now, and open
// transactions may add more.
func (w Failback) Plan(ctx context.Context) (p Plan, _ error) {
	if !w.Link.Conn.Secret.IsZero() {
		return p, failure.WithFix(errors.New("a failback reads records and groups here, which the broker's secret may not"),
			"Log in (-F FILE or --profile) as a user with ALTER and DESCRIBE on the cluster, READ on the topics, and DESCRIBE on\n"+
				"all groups and topics.")
	}
	err := w.retry(ctx, func() (err error) {
		if p, err = w.buildPlan(ctx); err == nil && len(p.Obstacles) == 0 {
			p.Schemas, err = w.failBackSchemas(ctx, &p, true)
		}
		return err
	})
	if err == nil && len(p.Obstacles) == 0 && p.IsDue() {
		p.Differences = w.compareClusters(ctx, &p)
	}
	if why := permanentError(err); why != nil {
		p.Obstacles, err = append(p.Obstacles, failback.Obstaclef(why.Cause, "", "%s", why.Text)), nil
	}
	return p, err
}

// buildPlan makes one attempt to plan the failback. It reads the groups of both clusters first, and then their
// records from the promotion on.
func (w Failback) buildPlan(ctx context.Context) (p Plan, err error) {
	p = Plan{Link: w.Link.Name, Topics: []Topic{}, ends: failbackEnds{}}
	s := &p.snapshot
	*s, err = w.takeSnapshot(ctx, true)
	p.Before, p.Lost, p.Unchecked, p.Obstacles = s.before, s.lost, s.unchecked, s.obstacles
	for _, t := range w.Topics.Among(s.status) {
		p.Closed = p.Closed || t.Failback.IsClosed() && !hasFailedBack(t)
	}
	if err != nil || len(s.topics) == 0 && (len(p.Obstacles) > 0 || len(w.Groups) == 0) {
		return p, err
	}
	if err := w.chooseGroups(ctx, &p); err != nil {
		return p, err
	}
	parts := s.parts()
	s.logs, p.Redeliveries = w.Link.LocalLogs(ctx, s.topics), p.redeliveries()
	found, wanted := make([]partitionPlan, len(parts)), p.offsetsByPartition()
	fanout.Each(len(parts), partitionsAtOnce, func(i int) { found[i] = w.survey(ctx, s, parts[i], wanted[parts[i].topicPartition()]) })
	after := w.Link.LocalLogs(ctx, s.topics)
	for i, x := range parts {
		at := x.topicPartition()
		if err := cmp.Or(checkUnchanged(s.logs[at], after[at], found[i]), found[i].err); err != nil {
			return p, fmt.Errorf("%s: %w", at, err)
		}
		p.add(x, found[i])
	}
	return p, nil
}

// checkUnchanged returns an error, which is retried, if a survey may have judged missing offsets by an outdated
// compaction state. A leader stores that state before it removes anything, so the state that the same leader reports
// after the survey covers every record that the survey has read.
func checkUnchanged(before, after cutover.LocalLog, f partitionPlan) error {
	isSame := before.Compaction == after.Compaction && before.Epoch == after.Epoch
	if isSame || before.Compaction != failback.Superseded && len(f.obstacles) == 0 {
		return nil
	}
	return errors.New("its leader or its compaction has changed while its records were read")
}

func (w Failback) chooseGroups(ctx context.Context, p *Plan) (err error) {
	s := &p.snapshot
	groups, hidden := s.topicStates()
	if hidden != nil {
		return hidden
	}
	here, err := w.here().groups(ctx)
	if err != nil {
		return err
	}
	there, err := w.there().groups(ctx)
	if err != nil {
		return err
	}
	s.here.groups, s.here.groupsUnchecked = here.Groups, here.Unchecked
	s.there.groups, s.there.groupsUnchecked = there.Groups, there.Unchecked
	if !there.Untagged {
		s.member = mirrorcall.FailbackMember
	}
	groups.Here, groups.There, groups.Named = s.here.groups, s.there.groups, w.Groups
	s.safe = w.Link.SafeAtSource(ctx, s.status, groups.OutsidePartitions(groups.Choose().Resets))
	groups.Safe = s.safe
	c := groups.Choose()
	p.Groups, p.Staying, p.groupDigests = c.Resets, c.Staying, c.GroupDigests
	for _, x := range c.Obstacles {
		switch {
		case x.Cause == failback.Undecided:
			p.undecided = append(p.undecided, x)
		case isPermanent(x.Cause):
			p.Obstacles = append(p.Obstacles, x)
		default:
			return errors.New(x.String())
		}
	}
	if err := w.checkGroupPermissions(ctx, p); err != nil {
		return err
	}
	if err := w.addStarts(ctx, groups, p.Groups); err != nil {
		return err
	}
	return w.checkShares(ctx, p)
}

func (w Failback) addStarts(ctx context.Context, groups failback.Groups, migrations []failback.GroupReset) error {
	topics := groups.StartTopics(migrations)
	if len(topics) == 0 {
		return nil
	}
	cluster, err := w.there().cluster(ctx, topics)
	if err != nil {
		return err
	}
	counts := map[string]int{}
	for name, t := range cluster.Topics {
		if t.Error != nil {
			return fmt.Errorf("topic %s, which a group reads: %w", name, w.there().reworded(t.Error))
		}
		counts[name] = len(t.Partitions)
	}
	starts, err := w.there().offsets(ctx, mirrorsource.Start, counts)
	if err != nil {
		return err
	}
	return groups.AddStarts(migrations, starts)
}

// checkGroupPermissions adds an obstacle for each group that the user may not commit for at the source. Otherwise
// this would surface only after the topics are closed and all records are written.
func (w Failback) checkGroupPermissions(ctx context.Context, p *Plan) error {
	var due []string
	for _, m := range p.Groups {
		due = append(due, m.Group)
	}
	if len(due) == 0 {
		return nil
	}
	refused, err := w.there().unwritable(ctx, due)
	for _, name := range refused {
		p.Obstacles = append(p.Obstacles, failback.Obstaclef(mirrorsource.Forbidden, "group "+name, "the login at the source lacks READ"))
	}
	return err
}

func (w Failback) checkShares(ctx context.Context, p *Plan) error {
	if !slices.ContainsFunc(p.Groups, func(m failback.GroupReset) bool { return m.Share }) {
		return nil
	}
	takes, err := w.there().supportsShareOffsets(ctx)
	for _, m := range p.Groups {
		if err == nil && m.Share && !takes {
			p.Obstacles = append(p.Obstacles, failback.Obstaclef(failback.GroupUnfit, "group "+m.Group,
				"it is a share group, and the source cannot set the start offsets of one"))
		}
	}
	return err
}

// groupOffset points to one committed offset of a group in the plan.
type groupOffset struct {
	group string
	*failback.Offset
}

func (p *Plan) offsetsByPartition() map[kafka.TopicPartition][]groupOffset {
	all := map[kafka.TopicPartition][]groupOffset{}
	for _, m := range p.Groups {
		for i, x := range m.Offsets {
			at := kafka.TopicPartition{Topic: x.Topic, Partition: x.Partition}
			all[at] = append(all[at], groupOffset{m.Group, &m.Offsets[i]})
		}
	}
	return all
}

// partitionPlan is the result of comparing one partition in both clusters while planning a failback.
type partitionPlan struct {
	failback.RecordStats
	span      Span
	end       failback.End
	obstacles []failback.Obstacle
	err       error
}

// survey compares one partition in both clusters and checks its records against the source's limits. It also
// translates the groups' offsets in that partition to source offsets.
func (w Failback) survey(ctx context.Context, s *failbackSnapshot, x part, positions []groupOffset) (f partitionPlan) {
	p, limits := w.partition(ctx, s, x), s.limits[x.topic.Name]
	refuse := func(why *mirrorsource.Error) {
		f.obstacles = append(f.obstacles, failback.Obstaclef(why.Cause, x.topicPartition().String(), "%s", why.Text))
	}
	var offsets []kafka.Offset
	for _, g := range positions {
		offsets = append(offsets, g.Here)
	}
	found, err := p.Survey(limits, offsets)
	f.RecordStats = found.RecordStats
	f.span = Span{Partition: x.index, From: p.First, To: max(p.First, p.Here.End), SourceFrom: p.Base, SourceTo: p.Base.Add(f.Records)}
	if err == nil {
		err = p.CheckAnchor()
	}
	if err == nil {
		f.end, err = p.Anchored(found.End)
	}
	if why := permanentError(err); why != nil {
		refuse(why)
		return f
	}
	if f.err = err; err != nil {
		return f
	}
	for _, why := range limits.Check(f.RecordStats, kafka.Timestamp(w.Link.Conn.Clock.Now().UnixMilli())) {
		refuse(why)
	}
	for _, g := range positions {
		if g.There = found.Matches[g.Here]; found.LastExpired != kafka.NoOffset && g.Here <= found.LastExpired {
			f.obstacles = append(f.obstacles, failback.Obstaclef(failback.Unread, "group "+g.group,
				"it has not read the tombstone at offset %d of %s, which the source has already removed",
				found.LastExpired, x.topicPartition()))
		}
		first, err := p.FirstOnlyHere(g.Here)
		if f.err = cmp.Or(f.err, err); first != kafka.NoOffset {
			f.obstacles = append(f.obstacles, failback.Obstaclef(failback.Unread, "group "+g.group,
				"it has not read offset %d of %s, and the source has deleted everything below %d", first, x.topicPartition(),
				p.There.Start))
		}
	}
	return f
}

// add adds the result for one partition to the plan. It must be called for each topic's partitions in order.
func (p *Plan) add(x part, f partitionPlan) {
	name := x.topic.Name
	here, there := len(p.snapshot.here.ends[name]), len(p.snapshot.there.ends[name])
	if x.index == 0 {
		p.Topics = append(p.Topics, Topic{Topic: name, Adds: max(0, here-there), Surplus: max(0, there-here)})
	}
	t := &p.Topics[len(p.Topics)-1]
	t.Records, t.Present, t.Bytes = t.Records+f.Records, t.Present+f.Present, t.Bytes+f.Bytes
	t.Compacted = t.Compacted || p.snapshot.logs[x.topicPartition()].Compaction == failback.Superseded
	if int(x.index) < here {
		t.Partitions = append(t.Partitions, f.span)
		p.ends.add(name, f.end)
	}
	p.Obstacles = append(p.Obstacles, f.obstacles...)
}
