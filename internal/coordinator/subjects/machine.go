package subjects

import (
	"fmt"

	"holdfast/internal/coordinator/effect"
	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/schema"
)

// Change is a state that is being changed, with the records that say so. One that ends with an error is thrown away.
type Change struct {
	State
	// IsFollowed reports whether a link still copies a subject that it has brought.
	IsFollowed func(link, subject string) bool
	// IsDry has the machine refuse what it would refuse, and write nothing.
	IsDry   bool
	records []effect.Record
}

// IsEmpty reports whether nothing has changed.
func (c *Change) IsEmpty() bool { return len(c.records) == 0 }

func (c *Change) write(r effect.Record) {
	err := c.apply(r)
	invariant.Check(err == nil, "the new record %q: %v", r.Key, err)
	c.records = append(c.records, r)
}

// Limits bound what a change may add. What is stored always loads.
type Limits struct {
	Bytes      int64 // of the state
	BatchBytes int64
}

// Snapshot is the state after the effects of a number. As the action of a machine, it says that the state is committed.
type Snapshot struct {
	*State
	Seq effect.Seq
}

// Outcome is the reply to a change. It leaves when its snapshot is committed, so a refusal rests on nothing that can be lost.
type Outcome struct {
	Snapshot
	HasWritten bool
	Err        error
}

// Machine is the registry as package host runs it.
type Machine struct {
	head Snapshot
	room effect.Room
}

// New makes an empty one.
func New() *Machine { return &Machine{head: Snapshot{State: Empty()}} }

// Replay implements host.Machine. What a gap has taken comes back when it is registered again.
func (m *Machine) Replay(r effect.Stored) error {
	if r.Kind == effect.Gap {
		return nil
	}
	if err := m.head.apply(r.Record); err != nil {
		return fmt.Errorf("the record %.100q at offset %d: %w", r.Key, r.Offset, err)
	}
	return nil
}

// Replayed is the state of a machine that no host runs. The next Replay changes it.
func (m *Machine) Replayed() *State { return m.head.State }

// At implements host.Machine.
func (m *Machine) At(now effect.Moment) { m.room = now.Room }

// Loaded implements host.Machine.
func (m *Machine) Loaded(kafka.Timestamp) effect.Effects[Snapshot] {
	return effect.Effects[Snapshot]{Actions: []effect.Action[Snapshot]{{Value: m.head}}}
}

// Tick implements host.Machine. Nothing expires.
func (*Machine) Tick(kafka.Timestamp) (none effect.Effects[Snapshot]) { return none }

// Next implements host.Machine.
func (*Machine) Next() (kafka.Timestamp, bool) { return 0, false }

// Do makes a change, whole or not at all, and replies with an Outcome.
func (m *Machine) Do(call effect.CallID, limits Limits, decide func(*Change) error) (e effect.Effects[Snapshot]) {
	c := &Change{State: *m.head.State}
	err := decide(c)
	if err == nil && !c.IsEmpty() {
		err = m.checkRoom(c, limits)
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
		return schema.Errorf(schema.NotPermitted, "the registry is full: all schemas together may take %d MiB. Delete what no record "+
			"uses, and then run `holdfast schema erase`", limits.Bytes>>20)
	case batch > limits.BatchBytes:
		return schema.Errorf(schema.TooLarge, "the change has %d bytes, but max.message.bytes and segment.bytes of %s allow %d",
			batch, kafka.SchemasTopic, limits.BatchBytes)
	case m.room != effect.HasRoom:
		return schema.Errorf(schema.Unavailable, "%s takes no writes: too few replicas are in sync, or a disk is full", kafka.SchemasTopic)
	}
	return nil
}
