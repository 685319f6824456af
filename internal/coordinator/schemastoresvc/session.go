package schemastoresvc

import (
	"context"
	"fmt"
	"slices"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/groupsvc"
	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
	"holdfast/internal/replication/purgatory"
)

// Session is one request's view of the schema registry. Its methods return the errors of package schema.
type Session struct {
	schemastore.Snapshot
	r          *Registrar
	shard      *shard // nil if __schemas does not exist yet
	loadID     string
	hasWritten bool
}

// Open returns a session on the last committed state, without waiting for I/O. It fails if this broker does not
// lead __schemas or has not loaded the topic yet.
func (r *Registrar) Open() (*Session, error) {
	s := &Session{r: r, shard: r.host.Shard(0)}
	if s.shard == nil && r.topic() == nil {
		s.State = schemastore.Empty()
	}
	s.shard.Inspect(func(m *machine) { s.Snapshot, s.loadID = m.committed, m.loadID })
	if s.State == nil {
		return nil, r.notLeading()
	}
	return s, nil
}

func (r *Registrar) notLeading() error {
	return schema.Errorf(schema.Unavailable, "broker %d does not lead %s, or has not loaded it yet", r.o.Self, kafka.SchemasTopic)
}

// Revision returns an opaque string that differs after every change of the registry.
func (s *Session) Revision() string { return fmt.Sprintf("%s.%d", s.loadID, s.Seq) }

// HasWritten reports whether this session has committed a change that wrote records.
func (s *Session) HasWritten() bool { return s.hasWritten }

// Confirm verifies with the controller that this broker was still the leader of __schemas when the session was
// opened. Without the check, a deposed leader could report a newly registered id as unknown.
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

// SourceOf returns the id of the cluster from which a mirror link is currently copying the subject, or "" if no
// link copies the subject.
func (s *Session) SourceOf(subject string) string {
	if l := s.r.o.Image().Link(s.Settings(subject).Link); l != nil && s.r.o.IsFollowed(l.Name, subject) {
		return l.Source
	}
	return ""
}

// DryRun returns a Change on the session's state that is never written to the log.
func (s *Session) DryRun() *schemastore.Change {
	return &schemastore.Change{State: *s.State, IsFollowed: s.r.o.IsFollowed}
}

// Change runs `decide` on the newest state, writes the resulting records, and waits until they are committed. The
// session then shows the new state. `decide` runs under the shard's lock and must not block.
func (s *Session) Change(ctx context.Context, decide func(*schemastore.Change) error) error {
	if ctx.Err() != nil {
		return schema.Errorf(schema.Unavailable, "the request's time was up before the change began")
	}
	if s.shard == nil {
		c := s.DryRun()
		if err := decide(c); err != nil || c.IsEmpty() {
			return err
		}
		return s.r.createTopic(ctx)
	}
	topic, failure := s.shard.Partition().Config(), s.r.notLeading()
	limits := schemastore.Limits{Bytes: s.r.bytesMax(), BatchBytes: min(int64(topic.MaxMessageBytes), topic.SegmentBytes)}
	outcome := await(ctx, s.shard, func(m *machine, _ kafka.Timestamp, id effect.CallID) effect.Effects[schemastore.Snapshot] {
		failure = schema.Errorf(schema.OutcomeUnknown, "the in-sync replicas of %s have not confirmed the change", kafka.SchemasTopic)
		return m.Do(id, limits, func(c *schemastore.Change) error {
			c.IsFollowed = s.r.o.IsFollowed
			return decide(c)
		})
	})
	done, isDone := outcome.Value.(schemastore.Outcome)
	if !isDone {
		return failure
	}
	// Publish here as well, because the goroutine that saw the commit may not have published the snapshot yet.
	publish(s.shard, done.Snapshot)
	s.Snapshot, s.hasWritten = done.Snapshot, s.hasWritten || done.HasWritten
	return done.Err
}

func await(ctx context.Context, s *shard, ask coordruntime.CallFunc[*machine, schemastore.Snapshot]) coordruntime.Outcome {
	var ticket *coordruntime.Ticket
	groupsvc.Wait(ctx, func(w *purgatory.Waiter) { ticket = s.Call(w, ask) })
	outcome, _ := ticket.Outcome()
	ticket.Abandon()
	return outcome
}

// createTopic asks the controller to create __schemas. It returns an error even on success, because the request has
// to be retried at the new topic's leader.
func (r *Registrar) createTopic(ctx context.Context) error {
	reply, err := r.o.Submit(ctx, controller.CreateSchemasTopic())
	switch {
	case err != nil:
		return schema.Errorf(schema.Unavailable, "%s cannot be created: %v", kafka.SchemasTopic, err)
	case reply.Topics[0].Message != "":
		return schema.Errorf(schema.Unavailable, "%s cannot be created: %s", kafka.SchemasTopic, reply.Topics[0].Message)
	}
	return r.notLeading()
}

// Erase removes the schemas with the given ids, all or none. The erasure is first recorded in the loss ledger, and only
// as a request, because the write to __schemas can still fail. All ids share one entry, so that they do not push other
// entries out of the ledger.
func (s *Session) Erase(ctx context.Context, ids []schema.ID, by kafka.Principal, reason string) error {
	if err := s.checkErasure(ctx, ids); err != nil {
		return err
	}
	what := fmt.Sprint("id ", ids[0])
	note := controller.NoteErasure{ID: int32(ids[0]), Reason: "erasure requested: " + reason, By: by}
	if others := len(ids) - 1; others > 0 {
		what += fmt.Sprintf(" (with %d more)", others)
		note.Reason = fmt.Sprintf("erasure requested, with %d more: %s", others, reason)
	}
	if _, err := s.r.o.Submit(ctx, note); err != nil {
		return schema.Errorf(schema.Unavailable, "%s was not erased, because the loss ledger has not confirmed the request: %v", what, err)
	}
	err := s.Change(ctx, func(c *schemastore.Change) error {
		// A concurrent request may have erased some of the schemas since the check.
		return eraseAll(c, slices.DeleteFunc(slices.Clone(ids), func(id schema.ID) bool { return c.Schema(id) == nil }))
	})
	switch code := schema.CodeOf(err); code {
	case 0:
		return nil
	case schema.OutcomeUnknown:
		return schema.Errorf(code, "the loss ledger has the request, but %s may not be erased: %v. Erase it again", what, err)
	default:
		return schema.Errorf(code, "the loss ledger has the request, but %s was not erased: %v", what, err)
	}
}

func eraseAll(c *schemastore.Change, ids []schema.ID) error {
	for _, id := range ids {
		if err := c.Erase(id); err != nil {
			return err
		}
	}
	return nil
}

// checkErasure runs every check that could reject the erasure of `ids`, without writing anything.
func (s *Session) checkErasure(ctx context.Context, ids []schema.ID) error {
	if err := s.Confirm(ctx); err != nil {
		return err
	}
	err := s.Change(ctx, func(c *schemastore.Change) error {
		c.IsDry = true
		return eraseAll(c, ids)
	})
	if schema.CodeOf(err) == schema.OutcomeUnknown || err == nil && s.shard.Partition().Admits() != kafka.ErrNone {
		return schema.Errorf(schema.Unavailable, "%s takes no writes now", kafka.SchemasTopic)
	}
	return err
}
