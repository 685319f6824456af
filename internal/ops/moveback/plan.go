package moveback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/returns"
	"holdfast/internal/copying/source"
	"holdfast/internal/ops/cutover"
	"holdfast/internal/ops/failure"
	"holdfast/internal/protocol/kafka"
)

// Way is the way back of some topics of a link.
type Way struct {
	Link cutover.Link
	// Source has the login that may write there, and waits for all in-sync replicas. Only giving up does without.
	Source *kgo.Client
	Topics cutover.Choice
	// Groups go back, although they read none of the topics.
	Groups []string
}

// Plan is what a way back would do, or has done.
type Plan struct {
	Link   string  `json:"link"`
	Topics []Topic `json:"topics"`
	// Before are the chosen topics that an earlier run has returned.
	Before []string `json:"returned_before,omitzero"`
	// Lost had gone back, and the source has lost records of them since.
	Lost []string `json:"lost_at_source,omitzero"`
	// Unchecked had gone back, and the source has deleted or compacted the last record by which that could be checked.
	Unchecked []string       `json:"unchecked,omitzero"`
	Groups    []returns.Move `json:"groups,omitzero"`
	// Staying are groups that keep their offsets in mirrors here: they have members, or others were named.
	Staying   []string           `json:"staying,omitzero"`
	Obstacles []returns.Obstacle `json:"obstacles,omitzero"`
	Schemas   Schemas            `json:"schemas,omitzero"`
	// Closed: some of the topics take no writes here. Returned: the source has everything, and clients can start there.
	Closed   bool `json:"closed"`
	Returned bool `json:"returned"`

	sight sight
	// ends are those of the records that the source has, and even is that of returns.Choice.
	ends returnedEnds
	even map[string][]uint64
	// undecided are the groups that open transactions have offsets of. They are waited for, once the topics are closed.
	undecided []returns.Obstacle
}

// Topic is one that goes back.
type Topic struct {
	Topic string `json:"topic"`
	// Records were committed since the promotion. Present of them are at the source.
	Records int64 `json:"records"`
	Present int64 `json:"present"`
	Bytes   int64 `json:"bytes"`
	// Adds is how many partitions the source gets. Surplus is how many it has that this cluster lacks.
	Adds       int    `json:"adds_partitions,omitzero"`
	Surplus    int    `json:"surplus_partitions,omitzero"`
	Partitions []Span `json:"partitions"`
}

// Span is the offsets [From, To) of a partition here, whose records get [SourceFrom, SourceTo).
type Span struct {
	Partition  kafka.PartitionIndex `json:"partition"`
	From       kafka.Offset         `json:"from"`
	To         kafka.Offset         `json:"to"`
	SourceFrom kafka.Offset         `json:"source_from"`
	SourceTo   kafka.Offset         `json:"source_to"`
}

// Differs reports whether a record gets another offset, or the log another end.
func (s Span) Differs() bool { return s.From != s.SourceFrom || s.To != s.SourceTo }

// IsDue reports whether anything is left to do.
func (p Plan) IsDue() bool { return len(p.Topics)+len(p.Groups) > 0 }

var cures = map[source.Cause]string{
	mirrorcall.SchemasRefused: "If no record of these topics has that id, set mirror.link.NAME.schemas=none.",

	returns.Written: "Stop that producer. The source's records cannot be taken away, so these topics cannot go back: " +
		"keep them here. `holdfast mirror losses LINK` shows whether those records are saved here",
	returns.Parted:     "The two logs do not fit together. Keep the topic here, or copy it to a new topic there with consume and produce",
	returns.Removed:    "The time for a way back is over. Keep the topic here, or copy it to a new topic there with consume and produce",
	returns.Expires:    "Raise that setting of the topic at the source",
	returns.Trimmed:    "This cluster still has them. Keep the topic here",
	returns.Unfit:      "Change that at the source",
	returns.Unread:     "Let the group read them here first, or give them up with `holdfast group seek`",
	returns.Undecided:  "Stop the producers here; `holdfast txn list` names the open transactions, and --wait waits longer",
	returns.GroupUnfit: "Put that right, or delete the group here if nobody needs it",

	source.HasMembers:   "Stop these consumers. One that was killed stays a member until its session.timeout.ms is over",
	source.Forbidden:    "Grant that right, or use another login; the page on moving back lists the rights",
	source.LoginRefused: "Correct the login",
	source.OtherCluster: "Correct --source-brokers",
	source.Missing:      "Keep the topic here, or copy it to a new topic there with consume and produce",
	source.Recreated:    "Keep the topic here, or copy it to the new topic with consume and produce",
	source.Corrupt:      "Let another replica lead where the damage is",
	source.OldFormat:    "Raise message.format.version at the source",
}

// Cure says what to do about an obstacle.
func Cure(link string, cause source.Cause) string {
	return strings.ReplaceAll(cmp.Or(cures[cause], "Run the command again; --wait waits longer"), "LINK", link)
}

// isLasting reports whether another try cannot help.
func isLasting(cause source.Cause) bool { return cures[cause] != "" }

// lasting is the cause of an error that another try cannot help with, or nil.
func lasting(err error) *source.Error {
	if why, is := errors.AsType[*source.Error](err); is && isLasting(why.Cause) {
		return why
	}
	return nil
}

// repeat tries until there is no error, or a lasting one, or the time is over.
func (w Way) repeat(ctx context.Context, try func() error) (last error) {
	_, err := w.Link.Await(ctx, func() (string, error) {
		if last = try(); lasting(last) != nil {
			return "", nil
		}
		return "", last
	})
	return cmp.Or(err, last)
}

// Plan makes all checks, and changes nothing. It counts the records that are committed now; open transactions may add more.
func (w Way) Plan(ctx context.Context) (p Plan, _ error) {
	if !w.Link.Conn.Secret.IsZero() {
		return p, failure.WithFix(errors.New("a way back reads records and groups here, which the broker's secret may not"),
			"Log in (-F FILE or --profile) as a user with ALTER and DESCRIBE on the cluster, READ on the topics, and DESCRIBE on\n"+
				"all groups and topics.")
	}
	err := w.repeat(ctx, func() (err error) {
		if p, err = w.look(ctx); err == nil && len(p.Obstacles) == 0 {
			p.Schemas, err = w.returnSchemas(ctx, &p, true)
		}
		return err
	})
	if why := lasting(err); why != nil {
		p.Obstacles, err = append(p.Obstacles, returns.Obstaclef(why.Cause, "", "%s", why.Text)), nil
	}
	return p, err
}

// look reads the groups before the records, and those from the promotion on, on both sides.
func (w Way) look(ctx context.Context) (p Plan, err error) {
	p = Plan{Link: w.Link.Name, Topics: []Topic{}, ends: returnedEnds{}}
	s := &p.sight
	*s, err = w.see(ctx, true)
	p.Before, p.Lost, p.Unchecked, p.Obstacles = s.before, s.lost, s.unchecked, s.obstacles
	for _, t := range w.Topics.Among(s.status) {
		p.Closed = p.Closed || t.Back.IsClosed() && !hasReturned(t)
	}
	if err != nil || len(s.topics) == 0 && (len(p.Obstacles) > 0 || len(w.Groups) == 0) {
		return p, err
	}
	if err := w.chooseGroups(ctx, &p); err != nil {
		return p, err
	}
	parts := s.parts()
	found, wanted := make([]finding, len(parts)), p.offsetsByPlace()
	sideBySide(len(parts), func(i int) { found[i] = w.survey(ctx, s, parts[i], wanted[parts[i].place()]) })
	for i, x := range parts {
		if found[i].err != nil {
			return p, fmt.Errorf("%s: %w", x.place(), found[i].err)
		}
		p.add(x, found[i])
	}
	return p, nil
}

func (w Way) chooseGroups(ctx context.Context, p *Plan) (err error) {
	s := &p.sight
	groups, hidden := s.standings()
	if hidden != nil {
		return hidden
	}
	if s.here.groups, err = w.here().groups(ctx); err != nil {
		return err
	}
	if s.there.groups, err = w.there().groups(ctx); err != nil {
		return err
	}
	groups.Here, groups.There, groups.Named = s.here.groups, s.there.groups, w.Groups
	s.safe = w.Link.SafeAtSource(ctx, s.status, groups.Borrowed(groups.Choose().Moves))
	groups.Safe = s.safe
	c := groups.Choose()
	p.Groups, p.Staying, p.even = c.Moves, c.Staying, c.Even
	for _, x := range c.Obstacles {
		switch {
		case x.Cause == returns.Undecided:
			p.undecided = append(p.undecided, x)
		case isLasting(x.Cause):
			p.Obstacles = append(p.Obstacles, x)
		default:
			return errors.New(x.String())
		}
	}
	if err := w.checkGroupRights(ctx, p); err != nil {
		return err
	}
	if err := w.addStarts(ctx, groups, p.Groups); err != nil {
		return err
	}
	return w.checkShares(ctx, p)
}

func (w Way) addStarts(ctx context.Context, groups returns.Groups, moves []returns.Move) error {
	topics := groups.Queues(moves)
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
			return fmt.Errorf("topic %s, which a share group reads: %w", name, w.there().reworded(t.Error))
		}
		counts[name] = len(t.Partitions)
	}
	starts, err := w.there().offsets(ctx, source.Start, counts)
	groups.AddStarts(moves, starts)
	return err
}

// checkGroupRights refuses early what the commits would, with the topics closed and all records written.
func (w Way) checkGroupRights(ctx context.Context, p *Plan) error {
	var due []string
	for _, m := range p.Groups {
		due = append(due, m.Group)
	}
	if len(due) == 0 {
		return nil
	}
	refused, err := w.there().unwritable(ctx, due)
	for _, name := range refused {
		p.Obstacles = append(p.Obstacles, returns.Obstaclef(source.Forbidden, "group "+name, "the login at the source lacks READ"))
	}
	return err
}

func (w Way) checkShares(ctx context.Context, p *Plan) error {
	if !slices.ContainsFunc(p.Groups, func(m returns.Move) bool { return m.Share }) {
		return nil
	}
	takes, err := w.there().takesStarts(ctx)
	for _, m := range p.Groups {
		if err == nil && m.Share && !takes {
			p.Obstacles = append(p.Obstacles, returns.Obstaclef(returns.GroupUnfit, "group "+m.Group,
				"it is a share group, and the source cannot set the start offsets of one"))
		}
	}
	return err
}

// position is an offset of a group in the plan.
type position struct {
	group string
	*returns.Offset
}

func (p *Plan) offsetsByPlace() map[kafka.TopicPartition][]position {
	all := map[kafka.TopicPartition][]position{}
	for _, m := range p.Groups {
		for i, x := range m.Offsets {
			at := kafka.TopicPartition{Topic: x.Topic, Partition: x.Partition}
			all[at] = append(all[at], position{m.Group, &m.Offsets[i]})
		}
	}
	return all
}

// finding is what a look has found in one partition.
type finding struct {
	returns.Tally
	span      Span
	end       returns.End
	obstacles []returns.Obstacle
	err       error
}

// survey also gives the positions their offsets at the source.
func (w Way) survey(ctx context.Context, s *sight, x part, positions []position) (f finding) {
	p, limits := w.partition(ctx, s, x), s.limits[x.topic.Name]
	refuse := func(why *source.Error) {
		f.obstacles = append(f.obstacles, returns.Obstaclef(why.Cause, x.place().String(), "%s", why.Text))
	}
	var offsets []kafka.Offset
	for _, g := range positions {
		offsets = append(offsets, g.Here)
	}
	found, err := p.Survey(limits, offsets)
	f.Tally = found.Tally
	f.span = Span{Partition: x.index, From: p.First, To: max(p.First, p.Here.End), SourceFrom: p.Base, SourceTo: p.Base.Add(f.Records)}
	if err == nil {
		err = p.CheckAnchor()
	}
	if err == nil {
		f.end, err = p.Anchored(found.End)
	}
	if why := lasting(err); why != nil {
		refuse(why)
		return f
	}
	if f.err = err; err != nil {
		return f
	}
	for _, why := range limits.Check(f.Tally, kafka.Timestamp(w.Link.Conn.Clock.Now().UnixMilli())) {
		refuse(why)
	}
	for _, g := range positions {
		g.There = found.Matches[g.Here]
		first, err := p.FirstOnlyHere(g.Here)
		if f.err = cmp.Or(f.err, err); first != kafka.NoOffset {
			f.obstacles = append(f.obstacles, returns.Obstaclef(returns.Unread, "group "+g.group,
				"it has not read offset %d of %s, and the source has deleted everything below %d", first, x.place(), p.There.Start))
		}
	}
	return f
}

// add takes the parts of a topic in their order.
func (p *Plan) add(x part, f finding) {
	name := x.topic.Name
	here, there := len(p.sight.here.ends[name]), len(p.sight.there.ends[name])
	if x.index == 0 {
		p.Topics = append(p.Topics, Topic{Topic: name, Adds: max(0, here-there), Surplus: max(0, there-here)})
	}
	t := &p.Topics[len(p.Topics)-1]
	t.Records, t.Present, t.Bytes = t.Records+f.Records, t.Present+f.Present, t.Bytes+f.Bytes
	if int(x.index) < here {
		t.Partitions = append(t.Partitions, f.span)
		p.ends.add(name, f.end)
	}
	p.Obstacles = append(p.Obstacles, f.obstacles...)
}
