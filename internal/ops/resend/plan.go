package resend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/scan"
	"holdfast/internal/ops/shares"
	"holdfast/internal/protocol/record"
)

// Order says which letters are to go.
type Order struct {
	Group string
	From  string // the dead letter topic; empty: the one that the group has now
	Filter
	Limits Limits // each that is zero is that of a command
}

// Limits bound the memory of a run, and its waits.
type Limits struct {
	Letters  int           // that were sent or are to go; each takes about 100 bytes
	Unpacked int           // bytes of one batch of letters
	Patience time.Duration // for one answer; it should outlast the election of a leader
}

var commandLimits = Limits{Letters: 10_000_000, Unpacked: 1 << 30, Patience: 20 * time.Second}

// Plan is about the letters that were there when it was made. Send leaves later ones, so that it ends while jobs fail again.
type Plan struct {
	Report
	conn   *ops.Conn
	filter Filter
	limits Limits
	extent extent
	silent map[int32]error
	copies map[string]string // why each of these topics takes no writes
}

// Prepare works a plan out. It changes nothing.
func Prepare(ctx context.Context, conn *ops.Conn, o Order) (*Plan, error) {
	p := &Plan{Report: Report{Group: o.Group, DeadLetterTopic: o.From}, conn: conn, filter: o.Filter, limits: o.Limits}
	p.limits.Letters = cmp.Or(p.limits.Letters, commandLimits.Letters)
	p.limits.Unpacked = cmp.Or(p.limits.Unpacked, commandLimits.Unpacked)
	p.limits.Patience = cmp.Or(p.limits.Patience, commandLimits.Patience)
	if err := p.findLetters(ctx); err != nil {
		return nil, err
	}
	r := p.newRun()
	if err := r.openLedger(ctx); err != nil {
		return nil, err
	}
	for partition := range p.extent.ends {
		if err := r.eachPicked(ctx, int32(partition), r.foresee); err != nil {
			return nil, err
		}
	}
	p.Report = r.report
	p.findGroups(ctx)
	return p, ctx.Err()
}

func (p *Plan) findLetters(ctx context.Context) (err error) {
	c := p.newRun()
	if p.DeadLetterTopic == "" {
		err := c.insist(ctx, func(ctx context.Context) error {
			s := shares.SettingsOf(ctx, p.conn.Client, p.Group)[p.Group]
			p.DeadLetterTopic = s.DeadLetterTopic
			return s.Err
		})
		if err != nil {
			return fmt.Errorf("find the dead letter topic of group %s: %w", display.Clean(p.Group), err)
		}
	}
	if p.DeadLetterTopic == "" {
		return failure.WithFix(fmt.Errorf("group %s has no %s", display.Clean(p.Group), config.DeadLetterTopicKey),
			"Check its name with `holdfast group list`. If it had a dead letter topic before, name that with --from.")
	}
	p.copies = ops.UnwritableCopies(ctx, p.conn)
	if why := p.copies[p.DeadLetterTopic]; why != "" { // a ledger here would take the name of the source's
		return failure.WithFix(fmt.Errorf("no letter of topic %s is sent from here: %s", display.Clean(p.DeadLetterTopic), why),
			"Run this against the cluster where the workers run.")
	}
	if p.extent, p.silent, err = c.extentOf(ctx, p.DeadLetterTopic); err != nil {
		return fmt.Errorf("read the dead letters: %w", err)
	}
	return nil
}

func (p *Plan) findGroups(ctx context.Context) {
	if len(p.Topics) == 0 {
		return
	}
	var names []string
	for _, t := range p.Topics {
		names = append(names, t.Topic)
	}
	readers, unknown := plan.ReadersOf(ctx, kadm.NewClient(p.conn.Client), names)
	if unknown != nil {
		p.GroupsUnknown = unknown.Error()
	}
	for i, t := range p.Topics {
		delete(readers[t.Topic], p.Group)
		p.Topics[i].OtherGroups = append(t.OtherGroups, slices.Sorted(maps.Keys(readers[t.Topic]))...)
	}
}

// Kinds are what a person has to have seen before the plan is carried out.
func (p *Plan) Kinds() []plan.Kind {
	kinds := []plan.Kind{{What: plan.Basis, Of: fmt.Sprintf("%x", p.extent.id)}}
	for _, t := range p.Topics {
		kinds = append(kinds, plan.Kind{What: plan.RepeatedRecords, Of: t.Topic})
		for _, group := range t.OtherGroups {
			kinds = append(kinds, plan.Kind{What: plan.RepeatedRecords, Of: t.Topic + " " + group})
		}
	}
	return kinds
}

// run is one pass over the letters, to plan or to send.
type run struct {
	*cluster
	plan      *Plan
	letters   log
	ledger    *ledger
	ledgerLog *log // nil: it does not exist
	targets   map[string]*target
	outset    *outset // nil: not asked yet
	report    Report

	foreseen      map[fingerprint]struct{} // of a run that plans
	claiming, won *lot                     // the claim that is being written, and the same if the ledger counts it
}

func (p *Plan) newRun() *run {
	c := &cluster{Conn: p.conn, patience: p.limits.Patience, topics: map[string]*scan.Topic{}}
	return &run{cluster: c, plan: p, letters: log{p.DeadLetterTopic, p.extent.id},
		ledger: newLedger(p.extent), targets: map[string]*target{}, foreseen: map[fingerprint]struct{}{},
		report: Report{Group: p.Group, DeadLetterTopic: p.DeadLetterTopic, Topics: []Topic{}, LeftLetters: []Left{}, Unread: []Unread{}}}
}

// ErrTooMany says that Limits.Letters is not enough.
var ErrTooMany = errors.New("there are too many letters")

func (r *run) checkMemory() error {
	if most := r.plan.limits.Letters; len(r.ledger.parcelOf)+len(r.foreseen) > most {
		return failure.WithFix(fmt.Errorf("%w: more than %d were sent or are to go", ErrTooMany, most),
			"Pick fewer, or trim topic %s of the letters that were sent.", r.letters.name)
	}
	return nil
}

// eachLetter calls take with the group's letters in a span, and unreadable for each batch that cannot be unpacked.
func (r *run) eachLetter(ctx context.Context, s span, take func(*letter) error, unreadable func(error)) error {
	return r.eachBatch(ctx, r.letters, s, func(h record.Header, batch []byte) error {
		var stopped error
		err := record.Iterate(batch, r.plan.limits.Unpacked, func(x record.Record) error {
			if l, is := parseLetter(x); is && l.group == r.plan.Group && l.offset >= s.from && l.offset < s.end {
				l.partition, l.codec = s.partition, h.Attributes.Compression()
				stopped = take(&l)
			}
			return stopped
		})
		if err != nil && stopped == nil {
			unreadable(fmt.Errorf("offsets %d to %d cannot be unpacked: %w", h.BaseOffset, h.End()-1, err))
		}
		return stopped
	})
}

// eachPicked calls take with the letters of a partition that the filter picks. What it cannot read goes into the report.
func (r *run) eachPicked(ctx context.Context, partition int32, take func(context.Context, *letter) error) error {
	unreadable := func(why error) { r.report.noteUnread(partition, why) }
	if why := r.plan.silent[partition]; why != nil {
		unreadable(why)
	}
	var stopped error
	all := span{partition, r.plan.extent.starts[partition], r.plan.extent.ends[partition]}
	err := r.eachLetter(ctx, all, func(l *letter) error {
		if !r.plan.filter.picks(l) {
			r.report.NotPicked++
			return nil
		}
		stopped = take(ctx, l)
		return stopped
	}, unreadable)
	if err != nil && stopped == nil && ctx.Err() == nil {
		unreadable(err)
	}
	return display.CmpOr(stopped, ctx.Err())
}

// foresee counts what Send would do with a letter.
func (r *run) foresee(ctx context.Context, l *letter) error {
	if p := r.ledger.covering(l); p != nil && p.state == sent {
		r.report.SentBefore++
		return nil
	}
	if _, isTwin := r.foreseen[l.print]; isTwin {
		r.report.Duplicates++
		return nil
	}
	if o := r.obstacleOf(ctx, l); o != nil {
		r.report.leave(*o, l)
		return nil
	}
	r.foreseen[l.print] = struct{}{}
	r.report.countJobs(l.home.topic, 1)
	return r.checkMemory()
}
