package resend

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/ops"
	"holdfast/internal/ops/display"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/scan"
	"holdfast/internal/ops/sharesettings"
	"holdfast/internal/protocol/record"
)

// Request says which dead letters of a share group are to be resent.
type Request struct {
	Group string
	From  string // From is the dead letter topic. If it is empty, the group's current dead letter topic is used.
	To    string // To is the topic that receives all jobs. If it is empty, each job goes to its original topic.
	// Force also sends jobs to compacted topics, and jobs whose transactions are not known to be committed.
	Force bool
	Filter
	Limits Limits // Each field of Limits that is zero takes its default value.
}

// Limits bounds the memory use and the timeouts of a resend run.
type Limits struct {
	DeadLetters int           // DeadLetters limits how many sent or planned dead letters a run tracks. Each takes about 100 bytes.
	Unpacked    int           // Unpacked limits the decompressed size of one batch of dead letters, in bytes.
	Timeout     time.Duration // Timeout limits one request with its retries. It should be longer than a leader election.
}

var defaultLimits = Limits{DeadLetters: 10_000_000, Unpacked: 1 << 30, Timeout: 20 * time.Second}

// Plan is a prepared resend of the dead letters that existed when the plan was made. Send ignores later dead
// letters, so that it terminates even if the resent records fail again.
type Plan struct {
	Report
	conn          *ops.Conn
	filter        Filter
	force         bool
	limits        Limits
	offsets       topicOffsets
	partitionErrs map[int32]error
	// unwritable maps each topic that accepts no writes because it is a copy, such as a mirror, to the reason.
	unwritable map[string]string
}

// Prepare reads the dead letter topic and the resend ledger, and returns a plan of the dead letters to resend. It
// changes nothing.
func Prepare(ctx context.Context, conn *ops.Conn, o Request) (*Plan, error) {
	p := &Plan{Report: Report{Group: o.Group, DeadLetterTopic: o.From, To: o.To}, conn: conn, filter: o.Filter, force: o.Force,
		limits: o.Limits}
	p.limits.DeadLetters = cmp.Or(p.limits.DeadLetters, defaultLimits.DeadLetters)
	p.limits.Unpacked = cmp.Or(p.limits.Unpacked, defaultLimits.Unpacked)
	p.limits.Timeout = cmp.Or(p.limits.Timeout, defaultLimits.Timeout)
	// Fetch the group's total before the offsets of the topic, so that a new dead letter is never counted as expired.
	total := p.fetchTotal(ctx)
	if err := p.findDeadLetterTopic(ctx); err != nil {
		return nil, err
	}
	r := p.newRun()
	if err := r.openLedger(ctx); err != nil {
		return nil, err
	}
	for partition := range p.offsets.ends {
		if err := r.eachSelected(ctx, int32(partition), r.countPlanned); err != nil {
			return nil, err
		}
	}
	r.searchOtherLedgers(ctx)
	p.Report = r.report
	p.Counts = r.counts(total)
	p.findGroups(ctx)
	return p, ctx.Err()
}

func (p *Plan) findDeadLetterTopic(ctx context.Context) (err error) {
	c := p.newRun()
	if p.DeadLetterTopic == "" {
		err := c.retry(ctx, func(ctx context.Context) error {
			s := sharesettings.SettingsOf(ctx, p.conn.Client, p.Group)[p.Group]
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
	p.unwritable = ops.ReadOnlyMirrors(ctx, p.conn)
	// The dead letter topic is a copy from another cluster. A ledger topic created here would collide with the name
	// of the source's ledger.
	if why := p.unwritable[p.DeadLetterTopic]; why != "" {
		return failure.WithFix(fmt.Errorf("no dead letter of topic %s is sent from here: %s", display.Clean(p.DeadLetterTopic), why),
			"Run this against the cluster where the workers run.")
	}
	if p.offsets, p.partitionErrs, err = c.offsetsOf(ctx, p.DeadLetterTopic); err != nil {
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
	readers, unknown := plan.ReadersOf(ctx, p.conn.Client, names)
	if unknown != nil {
		p.GroupsUnknown = unknown.Error()
	}
	for i, t := range p.Topics {
		delete(readers[t.Topic], p.Group)
		p.Topics[i].OtherGroups = append(t.OtherGroups, slices.Sorted(maps.Keys(readers[t.Topic]))...)
	}
}

// Kinds returns the effects of the resend that a user must have seen before it is carried out: the topics and
// groups that get records again.
func (p *Plan) Kinds() []plan.Kind {
	kinds := []plan.Kind{{What: plan.Basis, Of: fmt.Sprintf("%x", p.offsets.id)}}
	for _, t := range p.Topics {
		kinds = append(kinds, plan.Kind{What: plan.RepeatedRecords, Of: t.Topic})
		for _, group := range t.OtherGroups {
			kinds = append(kinds, plan.Kind{What: plan.RepeatedRecords, Of: t.Topic + " " + group})
		}
	}
	return kinds
}

// run is one pass over the dead letter topic, either to make a plan or to send.
type run struct {
	*cluster
	plan            *Plan
	deadLetterTopic topicRef
	ledger          *ledger
	ledgerTopic     *topicRef // ledgerTopic is nil if the ledger topic does not exist.
	targets         map[string]*target
	origins         map[string]*originTopic
	windows         map[topicPartition][]batchOutcome // windows holds the batches that were last fetched from each partition.
	groupStart      *groupStart                       // groupStart is nil until it has been fetched.
	report          Report
	// resent and unsent count all dead letters of the group that were read, whether or not the filter selects them.
	resent, unsent int64

	// planned holds, by fingerprint, the dead letters that would be sent. Only a planning run uses it.
	planned map[fingerprint]plannedLetter
	// claiming is the claim that is being written. won is the same claim as read back from the ledger, or nil
	// unless it is valid.
	claiming, won *claimSet
}

func (p *Plan) newRun() *run {
	c := &cluster{Conn: p.conn, timeout: p.limits.Timeout, topics: map[string]*scan.Topic{}}
	ledger := newLedger(p.offsets)
	ledger.copied.room = p.limits.DeadLetters
	return &run{cluster: c, plan: p, deadLetterTopic: topicRef{p.DeadLetterTopic, p.offsets.id},
		ledger: ledger, targets: map[string]*target{}, planned: map[fingerprint]plannedLetter{},
		origins: map[string]*originTopic{}, windows: map[topicPartition][]batchOutcome{},
		report: Report{Group: p.Group, DeadLetterTopic: p.DeadLetterTopic, To: p.To, Topics: []Topic{}, LeftLetters: []Unsent{},
			Unread: []Unread{}}}
}

// destination returns the topic that receives the job of a dead letter.
func (r *run) destination(l *deadLetter) string { return cmp.Or(r.plan.To, l.origin.topic) }

// ErrTooMany is returned if a run would have to track more dead letters than Limits.DeadLetters allows.
var ErrTooMany = errors.New("there are too many dead letters")

func (r *run) checkMemory() error {
	if most := r.plan.limits.DeadLetters; len(r.ledger.batchOf)+len(r.planned) > most {
		return failure.WithFix(fmt.Errorf("%w: more than %d were sent or are to go", ErrTooMany, most),
			"Pick fewer, or trim topic %s of the dead letters that were sent.", r.deadLetterTopic.name)
	}
	return nil
}

// eachDeadLetter calls `take` for each of the group's dead letters in the span, and calls `unreadable` for each
// batch that cannot be decoded.
func (r *run) eachDeadLetter(ctx context.Context, s span, take func(*deadLetter) error, unreadable func(error)) error {
	return r.eachBatch(ctx, r.deadLetterTopic, s, func(h record.Header, batch []byte) error {
		var stopped error
		err := record.Iterate(batch, r.plan.limits.Unpacked, func(x record.Record) error {
			if l, is := parseDeadLetter(x); is && l.group == r.plan.Group && l.offset >= s.from && l.offset < s.end {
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

// eachSelected calls `take` for each dead letter in a partition that matches the filter. Parts of the partition
// that cannot be read are noted in the report.
func (r *run) eachSelected(ctx context.Context, partition int32, take func(context.Context, *deadLetter) error) error {
	unreadable := func(why error) { r.report.noteUnread(partition, why) }
	if why := r.plan.partitionErrs[partition]; why != nil {
		unreadable(why)
	}
	var stopped error
	all := span{partition, r.plan.offsets.starts[partition], r.plan.offsets.ends[partition]}
	err := r.eachDeadLetter(ctx, all, func(l *deadLetter) error {
		if r.isSent(ctx, l) {
			r.resent++
		} else {
			r.unsent++
		}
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

// countPlanned counts a dead letter in the report according to what Send would do with it.
func (r *run) countPlanned(ctx context.Context, l *deadLetter) error {
	if r.isSent(ctx, l) {
		r.report.SentBefore++
		return nil
	}
	if _, isDuplicate := r.planned[l.fingerprint]; isDuplicate {
		r.report.Duplicates++
		return nil
	}
	if o := r.obstacleOf(ctx, l); o != nil {
		r.report.noteUnsent(*o, l)
		return nil
	}
	r.planned[l.fingerprint] = plannedLetter{written: l.written}
	r.report.countRecords(r.destination(l), 1)
	if r.mayBeSentElsewhere(ctx, l) {
		r.noteMaybeSent(l.fingerprint)
	}
	if r.outcomeOf(ctx, l) == unknownOutcome {
		r.report.Unchecked++
	}
	return r.checkMemory()
}
