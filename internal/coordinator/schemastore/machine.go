package schemastore

import (
	"fmt"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
)

// Change is a working copy of the registry's state, together with the records of the modifications made so far. A
// Change must be discarded if one of its methods returns an error.
type Change struct {
	State
	// IsFollowed reports whether a mirror link is still copying a subject that the link imported.
	IsFollowed func(link, subject string) bool
	// IsDry makes the change a dry run: Machine.Do applies all checks but writes nothing.
	IsDry bool
	// Admit, if set, can refuse a change that has passed all other checks. It is told how much memory the change adds.
	Admit   func(bytes int64) error
	records []effect.Record
}

// IsEmpty reports whether the change has produced no records.
func (c *Change) IsEmpty() bool { return len(c.records) == 0 }

func (c *Change) write(r effect.Record) {
	err := c.apply(r)
	invariant.Check(err == nil, "the new record %q: %v", r.Key, err)
	c.records = append(c.records, r)
}

// Limits bounds what a change may add to the registry. The limits do not apply to loading, so stored data always
// loads.
type Limits struct {
	Bytes      int64 // maximum memory of the whole state
	BatchBytes int64
}

// Snapshot is the registry's state after the effects with the sequence number Seq. Machine emits a Snapshot as an
// action to announce that the state is committed.
type Snapshot struct {
	*State
	Seq effect.Seq
}

// Outcome is the reply to a change. The reply is sent only when its snapshot is committed, so even a rejection
// never depends on state that could be lost.
type Outcome struct {
	Snapshot
	HasWritten bool
	Err        error
}

// Machine is the schema registry's state machine, which package coordruntime runs.
type Machine struct {
	head Snapshot
	room effect.Room
}

// New returns a machine with an empty registry.
func New() *Machine { return &Machine{head: Snapshot{State: Empty()}} }

// Replay implements coordruntime.Machine. A gap in the log is skipped. Schemas that were lost in the gap return
// when clients register them again.
func (m *Machine) Replay(r effect.Stored) error {
	if r.Kind == effect.Gap {
		return nil
	}
	if err := m.head.apply(r.Record); err != nil {
		return fmt.Errorf("the record %.100q at offset %d: %w", r.Key, r.Offset, err)
	}
	return nil
}

// Replayed returns the state replayed so far, for callers that use a Machine without package coordruntime. The next
// call of Replay modifies the returned state.
func (m *Machine) Replayed() *State { return m.head.State }

// At implements coordruntime.Machine.
func (m *Machine) At(now effect.Moment) { m.room = now.Room }

// Loaded implements coordruntime.Machine.
func (m *Machine) Loaded(kafka.Timestamp) effect.Effects[Snapshot] {
	return effect.Effects[Snapshot]{Actions: []effect.Action[Snapshot]{{Value: m.head}}}
}

// Tick implements coordruntime.Machine. It does nothing, because nothing in the registry expires.
func (*Machine) Tick(kafka.Timestamp) (none effect.Effects[Snapshot]) { return none }

// Next implements coordruntime.Machine.
func (*Machine) Next() (kafka.Timestamp, bool) { return 0, false }

// Do runs `decide` on a copy of the newest state, and applies the resulting change completely or not at all. The
// reply is an Outcome.
func (m *Machine) Do(call effect.CallID, limits Limits, decide func(*Change) error) (e effect.Effects[Snapshot]) {
	c := &Change{State: *m.head.State}
	err := decide(c)
	if err == nil && !c.IsEmpty() {
		err = m.checkRoom(c, limits)
	}
	if err == nil && !c.IsEmpty() && c.Admit != nil {
		err = c.Admit(max(0, c.bytes-m.head.bytes))
	}
	if err == nil && !c.IsEmpty() && !c.IsDry {
		m.head = Snapshot{State: new(c.State), Seq: m.head.Seq + 1}
		e.Seq, e.Records = m.head.Seq, c.records
		e.Actions = []effect.Action[Snapshot]{{After: m.head.Seq, Value: m.head}}
	}
	e.Replies = []effect.Reply{{Call: call, After: m.head.Seq, Response: Outcome{Snapshot: m.head, HasWritten: e.Seq > 0, Err: err}}}
	return e
}

func (m *Machine) checkRoom(c *Change, limits Limits) error {
	const batchOverhead, recordOverhead = 64, 24
	batch := int64(batchOverhead)
	for _, r := range c.records {
		batch += int64(recordOverhead + len(r.Key) + len(r.Value))
	}
	switch {
	case c.bytes > max(limits.Bytes, m.head.bytes):
		return schema.Errorf(schema.NotPermitted, "the registry is full: all schemas together may take %d MiB. Deleting frees almost "+
			"nothing: `holdfast cluster health` names the largest subjects, and `holdfast schema erase` frees their schemas, "+
			"whose records become unreadable", limits.Bytes>>20)
	case batch > limits.BatchBytes:
		return schema.Errorf(schema.TooLarge, "the change has %d bytes, but max.message.bytes and segment.bytes of %s allow %d",
			batch, kafka.SchemasTopic, limits.BatchBytes)
	case m.room != effect.HasRoom:
		return schema.Errorf(schema.Unavailable, "%s takes no writes: too few replicas are in sync, or a disk is full", kafka.SchemasTopic)
	}
	return nil
}
