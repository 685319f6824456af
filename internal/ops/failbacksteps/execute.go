package failbacksteps

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/mirrorsource"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/fanout"
	"holdfast/internal/protocol/kafka"
)

// roundsMax limits how often one run of a failback plans again. A run normally needs up to three rounds, for adding
// partitions, copying records and committing offsets. A late transaction marker costs extra rounds.
const roundsMax = 8

// Execute carries out a failback plan, or the part that an earlier run left unfinished. Once the topics are closed
// for writes, it replaces the plan with a new one. If the new plan has obstacles, the topics stay closed.
func (w Failback) Execute(ctx context.Context, p *Plan) error {
	if len(p.Obstacles) > 0 {
		return nil
	}
	if len(p.Topics) == 0 {
		return w.failBackOnlyGroups(ctx, p)
	}
	closed, err := w.close(ctx, p)
	var schemas Schemas
	var stopped []failback.Obstacle
	for round := 0; err == nil && !p.Returned && len(p.Obstacles) == 0; round++ {
		if round == roundsMax {
			return errors.New("the topics or their groups keep changing")
		}
		if err = w.drainAndReplan(ctx, closed, p); err != nil || len(p.Obstacles) > 0 {
			break
		}
		// Copy the schemas now: the topics accept no more records, and no record has been written to the source
		// without its schema.
		if round == 0 {
			err = w.retry(ctx, func() (err error) {
				schemas, err = w.failBackSchemas(ctx, p, false)
				return err
			})
		}
		if p.Schemas = schemas; err != nil {
			break
		}
		switch isGrowing := slices.ContainsFunc(p.Topics, func(t Topic) bool { return t.Adds > 0 }); {
		case isGrowing:
			w.growTopics(ctx, p)
		// The new plan found no better explanation, so report the errors that stopped the copy.
		case p.recordsDue() > 0 && len(stopped) > 0:
			p.Obstacles = stopped
		case p.recordsDue() > 0:
			stopped, err = w.copyRecords(ctx, p)
		default:
			err = w.finish(ctx, p)
		}
	}
	return err
}

func (w Failback) failBackOnlyGroups(ctx context.Context, p *Plan) (err error) {
	if p.Obstacles = p.undecided; len(p.Obstacles) > 0 || !w.commitGroups(ctx, p) {
		return nil
	}
	if staying := p.stayingTopics(); len(staying) > 0 {
		err = w.store(ctx, mirrorcall.FailbackStep{To: mirrorcall.FailedBack, Staying: staying})
	}
	p.Returned = err == nil
	return err
}

// stayingTopics returns the topics that stay in this cluster and whose stored digests of group offsets must be
// updated (see failback.GroupPlan.GroupDigests). At most mirrorcall.GroupDigestsMax digests are kept per topic. A
// later failback rewinds a group whose digest was dropped, and says so in its plan.
func (p *Plan) stayingTopics() (list []mirrorcall.StayingTopic) {
	for _, t := range p.snapshot.status.Topics {
		even, stays := p.groupDigests[t.Name]
		if even = even[:min(len(even), mirrorcall.GroupDigestsMax)]; stays && !slices.Equal(even, t.Failback.GroupDigests) {
			list = append(list, mirrorcall.StayingTopic{ID: t.ID, GroupMarks: even})
		}
	}
	return list
}

// close closes the plan's topics for writes. It returns each topic with the failback attempt in which it is closed,
// whether by this run or by another.
func (w Failback) close(ctx context.Context, p *Plan) (closed []mirrorcall.Topic, _ error) {
	step := mirrorcall.FailbackStep{To: mirrorcall.FailingBack}
	if err := w.retry(ctx, func() (err error) {
		step.Producer, err = w.there().newProducer(ctx)
		return err
	}); err != nil {
		return nil, err
	}
	for i, t := range p.snapshot.topics {
		isLost := hasFailedBack(t) || t.Failback.HasLoss()
		step.Topics = append(step.Topics, mirrorcall.FailbackTopic{ID: t.ID, Attempt: t.Failback.Attempt, IsLost: isLost,
			IsAllLost: isLost && p.Topics[i].Present == 0})
		if t.Failback.Phase != mirrorcall.FailingBack {
			t.Failback.Attempt++
		}
		closed = append(closed, t)
	}
	if err := w.store(ctx, step); err != nil {
		return nil, err
	}
	p.Closed = true
	return closed, nil
}

// drainAndReplan waits until the closed topics and their groups have no open transaction or uncommitted record, and
// then replaces the plan with a new one.
func (w Failback) drainAndReplan(ctx context.Context, closed []mirrorcall.Topic, p *Plan) error {
	waits, err := w.Link.Await(ctx, func() (string, error) {
		ends, waits, err := w.drainedNow(ctx, closed)
		if err != nil || waits != "" {
			return waits, err
		}
		next, err := w.buildPlan(ctx)
		if why := permanentError(err); why != nil {
			p.Obstacles = []failback.Obstacle{failback.Obstaclef(why.Cause, "", "%s", why.Text)}
			return "", nil
		}
		if err != nil {
			return "", err
		}
		if waits, err := next.snapshot.whyNotDrained(closed, ends); err != nil || waits != "" {
			return waits, err
		}
		next.Differences = p.Differences
		if *p = next; len(p.Obstacles) == 0 && len(p.undecided) > 0 {
			return p.undecided[0].String(), nil
		}
		return "", nil
	})
	if err == nil && waits != "" {
		p.Obstacles = []failback.Obstacle{failback.Obstaclef(failback.Undecided, "", "after %s, %s", w.Link.Wait, waits)}
	}
	return err
}

// drainedNow calls drained with the leader epochs from a fresh status that shows the topics as closed.
func (w Failback) drainedNow(ctx context.Context, closed []mirrorcall.Topic) (_ mirrorsource.Offsets, waits string, _ error) {
	status, err := w.Link.Status(ctx)
	if err != nil {
		return nil, "", err
	}
	if err := checkAttempts(status, closed); err != nil {
		return nil, "", err
	}
	var topics []mirrorcall.Topic
	for _, t := range closed {
		now, err := current(status, t)
		if err != nil || now.Failback.Attempt < t.Failback.Attempt {
			return nil, "a broker has not heard that the topics are closed", err
		}
		topics = append(topics, now)
	}
	return w.drained(ctx, topics)
}

// whyNotDrained returns why the snapshot does not show the topics closed and ending at the offsets `ends`, or "" if
// it does.
func (s *failbackSnapshot) whyNotDrained(closed []mirrorcall.Topic, ends mirrorsource.Offsets) (waits string, _ error) {
	if err := checkAttempts(s.status, closed); err != nil {
		return "", err
	}
	for _, t := range s.topics {
		switch {
		case ends[t.Name] == nil:
			return "", failure.WithFix(fmt.Errorf("topic %s was promoted meanwhile", t.Name), "Name the topics with --topics.")
		case !t.Failback.IsClosed():
			return "a broker has not heard that the topics are closed", nil
		case hasFailedBack(t):
			return fmt.Sprintf("topic %s counts as returned, and the source lacks records of it", t.Name), nil
		case !slices.Equal(s.here.ends[t.Name], ends[t.Name]):
			return fmt.Sprintf("the end of topic %s has just moved", t.Name), nil
		}
	}
	return "", nil
}

// growTopics adds the missing partitions at the source, and waits until the source's metadata shows them.
func (w Failback) growTopics(ctx context.Context, p *Plan) {
	for _, t := range p.Topics {
		if t.Adds == 0 {
			continue
		}
		p.refuse(t.Topic, w.retry(ctx, func() error {
			if err := w.there().grow(ctx, t.Topic, len(t.Partitions)); err != nil {
				return err
			}
			there, err := w.there().cluster(ctx, []string{t.Topic})
			if err == nil && len(there.Topics[t.Topic].Partitions) < len(t.Partitions) {
				err = errors.New("the source does not tell its new partitions yet")
			}
			return err
		}))
	}
}

// refuse adds err to the plan as an obstacle, unless err is nil.
func (p *Plan) refuse(place string, err error) {
	if why := mirrorsource.ErrorOf(err); why != nil {
		p.Obstacles = append(p.Obstacles, failback.Obstaclef(why.Cause, place, "%s", why.Text))
	}
}

// commitGroups commits the groups' offsets at the source, and reports whether all commits succeeded.
func (w Failback) commitGroups(ctx context.Context, p *Plan) bool {
	failures := make([]error, len(p.Groups))
	fanout.Each(len(p.Groups), partitionsAtOnce, func(i int) {
		failures[i] = w.retry(ctx, func() error { return w.there().commit(ctx, p.Groups[i], p.snapshot.member) })
	})
	for i, err := range failures {
		p.refuse("group "+p.Groups[i].Group, err)
	}
	return len(p.Obstacles) == 0
}

// finish commits the groups' offsets and marks the topics as failed back, once the source has every record. If
// either cluster has changed since the plan, it returns so that the next round plans again. The same happens if
// another run has already finished, since consumers may have continued at the source.
func (w Failback) finish(ctx context.Context, p *Plan) error {
	if len(p.Topics) == 0 {
		p.Returned = true
		return nil
	}
	if isSame, err := w.isAsPlanned(ctx, p); err != nil || !isSame || !w.commitGroups(ctx, p) {
		return err
	}
	if isSame, err := w.isAsPlanned(ctx, p); err != nil || !isSame {
		return err
	}
	err := w.step(ctx, mirrorcall.FailbackStep{To: mirrorcall.FailedBack, Staying: p.stayingTopics()}, p.snapshot.topics, p.ends)
	p.Returned = err == nil
	return err
}

// isAsPlanned reports whether the plan is still valid: the topics are still being failed back, both clusters have
// the same end offsets as planned, and the local groups have not committed new offsets.
func (w Failback) isAsPlanned(ctx context.Context, p *Plan) (isSame bool, _ error) {
	then := &p.snapshot
	err := w.retry(ctx, func() error {
		here, err := w.here().groups(ctx)
		if err != nil {
			return err
		}
		ends, waits, err := w.drainedNow(ctx, then.topics)
		if err != nil {
			return err
		}
		now, err := w.takeSnapshot(ctx, true)
		if err != nil {
			return err
		}
		groups, hidden := now.topicStates()
		groups.Here, groups.There, groups.Named, groups.Safe = here.Groups, then.there.groups, w.Groups, then.safe
		c := groups.Choose()
		isSame = waits == "" && hidden == nil && len(c.Obstacles) == 0 && slices.EqualFunc(c.Resets, p.Groups, isSameHere) &&
			reflect.DeepEqual(ends, then.here.ends) && reflect.DeepEqual(now.there.ends, then.there.ends) && now.keepsAll(then)
		return nil
	})
	return isSame, err
}

func isSameHere(a, b failback.GroupReset) bool {
	return a.Group == b.Group && slices.EqualFunc(a.Offsets, b.Offsets, func(a, b failback.Offset) bool {
		return a.Topic == b.Topic && a.Partition == b.Partition && a.Here == b.Here
	})
}

// keepsAll reports whether the source's log start offsets are unchanged since an earlier snapshot.
func (s *failbackSnapshot) keepsAll(earlier *failbackSnapshot) bool {
	for topic, starts := range earlier.there.starts {
		for i, start := range starts {
			if s.there.starts.Of(topic, kafka.PartitionIndex(i)) != start {
				return false
			}
		}
	}
	return true
}
