package moveback

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/copying/returns"
	"holdfast/internal/copying/source"
	"holdfast/internal/ops/failure"
	"holdfast/internal/protocol/kafka"
)

// roundsMax bounds the looks of one run. It needs three: for the partitions, the records and the groups. A late marker costs more.
const roundsMax = 8

// MoveBack carries a plan out, or what an earlier run has left of it. It replaces the plan by what it finds once the topics are
// closed. If that has obstacles, the topics stay closed.
func (w Way) MoveBack(ctx context.Context, p *Plan) error {
	if len(p.Obstacles) > 0 {
		return nil
	}
	if len(p.Topics) == 0 {
		return w.moveOnlyGroups(ctx, p)
	}
	closed, err := w.close(ctx, p)
	var schemas Schemas
	var stopped []returns.Obstacle
	for round := 0; err == nil && !p.Returned && len(p.Obstacles) == 0; round++ {
		if round == roundsMax {
			return errors.New("the topics or their groups keep changing")
		}
		if err = w.settle(ctx, closed, p); err != nil || len(p.Obstacles) > 0 {
			break
		}
		if round == 0 { // the topics take no more records, and none has gone back without its schema
			err = w.repeat(ctx, func() (err error) {
				schemas, err = w.returnSchemas(ctx, p, false)
				return err
			})
		}
		if p.Schemas = schemas; err != nil {
			break
		}
		switch isGrowing := slices.ContainsFunc(p.Topics, func(t Topic) bool { return t.Adds > 0 }); {
		case isGrowing:
			w.growTopics(ctx, p)
		case p.recordsDue() > 0 && len(stopped) > 0: // the look has found no better reason
			p.Obstacles = stopped
		case p.recordsDue() > 0:
			stopped, err = w.copyRecords(ctx, p)
		default:
			err = w.finish(ctx, p)
		}
	}
	return err
}

func (w Way) moveOnlyGroups(ctx context.Context, p *Plan) (err error) {
	if p.Obstacles = p.undecided; len(p.Obstacles) > 0 || !w.commitGroups(ctx, p) {
		return nil
	}
	if staying := p.stayingTopics(); len(staying) > 0 {
		err = w.store(ctx, mirrorcall.ReturnStep{To: mirrorcall.Returned, Staying: staying})
	}
	p.Returned = err == nil
	return err
}

// stayingTopics are those whose marks change. A group that finds no room among them is set back later, with a line in that plan.
func (p *Plan) stayingTopics() (list []mirrorcall.StayingTopic) {
	for _, t := range p.sight.status.Topics {
		even, stays := p.even[t.Name]
		if even = even[:min(len(even), mirrorcall.EvenMax)]; stays && !slices.Equal(even, t.Back.Even) {
			list = append(list, mirrorcall.StayingTopic{ID: t.ID, Even: even})
		}
	}
	return list
}

// close returns the topics with the attempt in which they are closed, by this run or by another.
func (w Way) close(ctx context.Context, p *Plan) (closed []mirrorcall.Topic, _ error) {
	step := mirrorcall.ReturnStep{To: mirrorcall.Returning}
	if err := w.repeat(ctx, func() (err error) {
		step.Producer, err = w.there().newProducer(ctx)
		return err
	}); err != nil {
		return nil, err
	}
	for i, t := range p.sight.topics {
		isLost := hasReturned(t) || t.Back.HasLoss()
		step.Topics = append(step.Topics, mirrorcall.ReturnedTopic{ID: t.ID, Attempt: t.Back.Attempt, IsLost: isLost,
			IsAllLost: isLost && p.Topics[i].Present == 0})
		if t.Back.Phase != mirrorcall.Returning {
			t.Back.Attempt++
		}
		closed = append(closed, t)
	}
	if err := w.store(ctx, step); err != nil {
		return nil, err
	}
	p.Closed = true
	return closed, nil
}

// settle waits until nothing in the closed topics or their groups is undecided, and plans anew.
func (w Way) settle(ctx context.Context, closed []mirrorcall.Topic, p *Plan) error {
	waits, err := w.Link.Await(ctx, func() (string, error) {
		ends, waits, err := w.drainedNow(ctx, closed)
		if err != nil || waits != "" {
			return waits, err
		}
		next, err := w.look(ctx)
		if why := lasting(err); why != nil {
			p.Obstacles = []returns.Obstacle{returns.Obstaclef(why.Cause, "", "%s", why.Text)}
			return "", nil
		}
		if err != nil {
			return "", err
		}
		if waits, err := next.sight.unsettled(closed, ends); err != nil || waits != "" {
			return waits, err
		}
		if *p = next; len(p.Obstacles) == 0 && len(p.undecided) > 0 {
			return p.undecided[0].String(), nil
		}
		return "", nil
	})
	if err == nil && waits != "" {
		p.Obstacles = []returns.Obstacle{returns.Obstaclef(returns.Undecided, "", "after %s, %s", w.Link.Wait, waits)}
	}
	return err
}

// drainedNow is drained by the leader epochs of a status that has the topics closed.
func (w Way) drainedNow(ctx context.Context, closed []mirrorcall.Topic) (_ source.Offsets, waits string, _ error) {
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
		if err != nil || now.Back.Attempt < t.Back.Attempt {
			return nil, "a broker has not heard that the topics are closed", err
		}
		topics = append(topics, now)
	}
	return w.drained(ctx, topics)
}

// unsettled says why a sight is not one of the closed topics with all their records.
func (s *sight) unsettled(closed []mirrorcall.Topic, ends source.Offsets) (waits string, _ error) {
	if err := checkAttempts(s.status, closed); err != nil {
		return "", err
	}
	for _, t := range s.topics {
		switch {
		case ends[t.Name] == nil:
			return "", failure.WithFix(fmt.Errorf("topic %s was promoted meanwhile", t.Name), "Name the topics with --topics.")
		case !t.Back.IsClosed():
			return "a broker has not heard that the topics are closed", nil
		case hasReturned(t):
			return fmt.Sprintf("topic %s counts as returned, and the source lacks records of it", t.Name), nil
		case !slices.Equal(s.here.ends[t.Name], ends[t.Name]):
			return fmt.Sprintf("the end of topic %s has just moved", t.Name), nil
		}
	}
	return "", nil
}

// growTopics returns when the source tells the new partitions.
func (w Way) growTopics(ctx context.Context, p *Plan) {
	for _, t := range p.Topics {
		if t.Adds == 0 {
			continue
		}
		p.refuse(t.Topic, w.repeat(ctx, func() error {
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

// refuse notes an obstacle, unless err is nil.
func (p *Plan) refuse(place string, err error) {
	if why := source.ErrorOf(err); why != nil {
		p.Obstacles = append(p.Obstacles, returns.Obstaclef(why.Cause, place, "%s", why.Text))
	}
}

// commitGroups reports whether all have their offsets.
func (w Way) commitGroups(ctx context.Context, p *Plan) bool {
	failures := make([]error, len(p.Groups))
	sideBySide(len(p.Groups), func(i int) {
		failures[i] = w.repeat(ctx, func() error { return w.there().commit(ctx, p.Groups[i]) })
	})
	for i, err := range failures {
		p.refuse("group "+p.Groups[i].Group, err)
	}
	return len(p.Obstacles) == 0
}

// finish moves the groups of a plan in which the source lacks no record. If a side has changed since, it leaves the rest to the
// next look. That is also how it ends after another run has: the consumers may have gone on at the source.
func (w Way) finish(ctx context.Context, p *Plan) error {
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
	err := w.step(ctx, mirrorcall.ReturnStep{To: mirrorcall.Returned, Staying: p.stayingTopics()}, p.sight.topics, p.ends)
	p.Returned = err == nil
	return err
}

// isAsPlanned reports whether the topics are still on their way, both sides end where they did, and the groups here have not gone on.
func (w Way) isAsPlanned(ctx context.Context, p *Plan) (isSame bool, _ error) {
	then := &p.sight
	err := w.repeat(ctx, func() error {
		here, err := w.here().groups(ctx)
		if err != nil {
			return err
		}
		ends, waits, err := w.drainedNow(ctx, then.topics)
		if err != nil {
			return err
		}
		now, err := w.see(ctx, true)
		if err != nil {
			return err
		}
		groups, hidden := now.standings()
		groups.Here, groups.There, groups.Named, groups.Safe = here, then.there.groups, w.Groups, then.safe
		c := groups.Choose()
		isSame = waits == "" && hidden == nil && len(c.Obstacles) == 0 && slices.EqualFunc(c.Moves, p.Groups, isSameHere) &&
			reflect.DeepEqual(ends, then.here.ends) && reflect.DeepEqual(now.there.ends, then.there.ends) && now.keepsAll(then)
		return nil
	})
	return isSame, err
}

func isSameHere(a, b returns.Move) bool {
	return a.Group == b.Group && slices.EqualFunc(a.Offsets, b.Offsets, func(a, b returns.Offset) bool {
		return a.Topic == b.Topic && a.Partition == b.Partition && a.Here == b.Here
	})
}

// keepsAll reports whether the source has deleted nothing since an earlier sight.
func (s *sight) keepsAll(earlier *sight) bool {
	for topic, starts := range earlier.there.starts {
		for i, start := range starts {
			if s.there.starts.Of(topic, kafka.PartitionIndex(i)) != start {
				return false
			}
		}
	}
	return true
}
