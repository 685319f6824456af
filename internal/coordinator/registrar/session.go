package registrar

import (
	"context"
	"fmt"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/coord"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/host"
	"holdfast/internal/coordinator/subjects"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/replication/purgatory"
)

// Session is the registry as one request sees it. Its errors are those of package schema.
type Session struct {
	subjects.Snapshot
	r          *Registrar
	shard      *shard // nil: there is no topic
	life       string
	hasWritten bool
}

// Open never waits.
func (r *Registrar) Open() (*Session, error) {
	s := &Session{r: r, shard: r.host.Shard(0)}
	if s.shard == nil && r.topic() == nil {
		s.State = subjects.Empty()
	}
	s.shard.Look(func(m *machine) { s.Snapshot, s.life = m.committed, m.life })
	if s.State == nil {
		return nil, r.notLeading()
	}
	return s, nil
}

func (r *Registrar) notLeading() error {
	return schema.Errorf(schema.Unavailable, "broker %d does not lead %s, or has not loaded it yet", r.o.Self, kafka.SchemasTopic)
}

// Revision is another after any change.
func (s *Session) Revision() string { return fmt.Sprintf("%s.%d", s.life, s.Seq) }

// HasWritten reports whether a change of this session is committed.
func (s *Session) HasWritten() bool { return s.hasWritten }

// Confirm proves that no other broker had taken over when the session was opened. A deposed leader would deny a new id.
func (s *Session) Confirm(ctx context.Context) error {
	if s.hasWritten {
		return nil
	}
	if err := s.r.host.AwaitCurrent(ctx); err != nil {
		return schema.Errorf(schema.Unavailable, "no controller has confirmed that broker %d knows all schemas", s.r.o.Self)
	}
	switch t := s.r.topic(); {
	case t == nil:
	case s.shard == nil, t.Partitions[0].Leader != s.r.o.Self, t.Partitions[0].LeaderEpoch != s.shard.Epoch():
		return s.r.notLeading()
	}
	return nil
}

// SourceOf is the id of the cluster from which a link copies a subject now, if any.
func (s *Session) SourceOf(subject string) string {
	if l := s.r.o.Image().Link(s.Settings(subject).Link); l != nil && s.r.o.IsFollowed(l.Name, subject) {
		return l.Source
	}
	return ""
}

// Trial is a change that is never written.
func (s *Session) Trial() *subjects.Change {
	return &subjects.Change{State: *s.State, IsFollowed: s.r.o.IsFollowed}
}

// Change decides on the newest state, and waits until that is committed. The session then shows it. decide must not wait.
func (s *Session) Change(ctx context.Context, decide func(*subjects.Change) error) error {
	if ctx.Err() != nil {
		return schema.Errorf(schema.Unavailable, "the request's time was up before the change began")
	}
	if s.shard == nil {
		c := s.Trial()
		if err := decide(c); err != nil || c.IsEmpty() {
			return err
		}
		return s.r.createTopic(ctx)
	}
	topic, failure := s.shard.Partition().Config(), s.r.notLeading()
	limits := subjects.Limits{Bytes: s.r.bytesMax(), BatchBytes: min(int64(topic.MaxMessageBytes), topic.SegmentBytes)}
	outcome := await(ctx, s.shard, func(m *machine, _ kafka.Timestamp, id effect.CallID) effect.Effects[subjects.Snapshot] {
		failure = schema.Errorf(schema.Unsettled, "the in-sync replicas of %s have not confirmed the change", kafka.SchemasTopic)
		return m.Do(id, limits, func(c *subjects.Change) error {
			c.IsFollowed = s.r.o.IsFollowed
			return decide(c)
		})
	})
	done, isDone := outcome.Value.(subjects.Outcome)
	if !isDone {
		return failure
	}
	publish(s.shard, done.Snapshot) // the goroutine that has seen its commit may not have come to that
	s.Snapshot, s.hasWritten = done.Snapshot, s.hasWritten || done.HasWritten
	return done.Err
}

func await(ctx context.Context, s *shard, ask host.Ask[*machine, subjects.Snapshot]) host.Outcome {
	var ticket *host.Ticket
	coord.Wait(ctx, func(w *purgatory.Waiter) { ticket = s.Call(w, ask) })
	outcome, _ := ticket.Outcome()
	ticket.Abandon()
	return outcome
}

// createTopic always fails, since the request has to find the topic's leader.
func (r *Registrar) createTopic(ctx context.Context) error {
	if level := r.o.Image().FeatureLevel(); level < meta.LevelSchemas {
		return schema.Errorf(schema.NotPermitted, "the registry takes no schemas until the upgrade is finalised: "+
			"run `holdfast cluster upgrade`")
	}
	reply, err := r.o.Submit(ctx, controller.CreateSchemasTopic())
	switch {
	case err != nil:
		return schema.Errorf(schema.Unavailable, "%s cannot be created: %v", kafka.SchemasTopic, err)
	case reply.Topics[0].Message != "":
		return schema.Errorf(schema.Unavailable, "%s cannot be created: %s", kafka.SchemasTopic, reply.Topics[0].Message)
	}
	return r.notLeading()
}

// Erase removes the schema of an id. The loss ledger has it first, as a request: the write can still fail.
func (s *Session) Erase(ctx context.Context, id schema.ID, by kafka.Principal, reason string) error {
	if err := s.checkErasure(ctx, id); err != nil {
		return err
	}
	note := controller.NoteErasure{ID: int32(id), Reason: "erasure requested: " + reason, By: by}
	if _, err := s.r.o.Submit(ctx, note); err != nil {
		return schema.Errorf(schema.Unavailable, "id %d was not erased, because the loss ledger has not confirmed the request: %v", id, err)
	}
	err := s.Change(ctx, func(c *subjects.Change) error { return c.Erase(id) })
	switch code := schema.CodeOf(err); code {
	case 0, schema.NoSchema: // another request has just erased it
		return nil
	case schema.Unsettled:
		return schema.Errorf(code, "the loss ledger has the request, but id %d may not be erased: %v. Erase it again", id, err)
	default:
		return schema.Errorf(code, "the loss ledger has the request, but id %d was not erased: %v", id, err)
	}
}

// checkErasure asks everything that can refuse.
func (s *Session) checkErasure(ctx context.Context, id schema.ID) error {
	if err := s.Confirm(ctx); err != nil {
		return err
	}
	err := s.Change(ctx, func(c *subjects.Change) error {
		c.IsDry = true
		return c.Erase(id)
	})
	if schema.CodeOf(err) == schema.Unsettled || err == nil && s.shard.Partition().Admits() != kafka.ErrNone {
		return schema.Errorf(schema.Unavailable, "%s takes no writes now", kafka.SchemasTopic)
	}
	return err
}
