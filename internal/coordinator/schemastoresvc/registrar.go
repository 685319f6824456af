// Package schemastoresvc runs the schema registry's state machine (package schemastore) on the broker that leads
// __schemas. A caller opens a Session for each request to the registry.
//
// # Invariants
//
//  1. A session shows only committed state. That something is absent, or is the newest version, is certain only
//     after Session.Confirm.
//  2. The topic __schemas is created only by a change that writes records.
package schemastoresvc

import (
	"context"
	"fmt"
	"log/slog"
	"sync"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/schemastore"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
)

const (
	// bytesMax limits the memory of all schemas, subjects and versions together.
	bytesMax = 256 << 20
	// memoryShare further limits the registry to 1/memoryShare of Options.Memory, if the process has a memory
	// limit.
	memoryShare = 4
)

// Options holds the dependencies of a Registrar. All fields must be set.
type Options struct {
	Self   kafka.BrokerID
	Broker *broker.Broker
	Image  func() *meta.Image
	Submit func(context.Context, controller.Command) (controller.Reply, error)
	// IsFollowed reports whether a mirror link is still copying a subject that the link imported. It must not
	// block.
	IsFollowed func(link, subject string) bool
	Clock      clock.Clock
	Log        *slog.Logger
	// Memory is the memory limit of the process in bytes, or 0 if there is no limit.
	Memory int64
	Faults coordruntime.Faults
}

type shard = coordruntime.Shard[*machine, schemastore.Snapshot]

// machine wraps the registry's state machine, and also keeps the last committed snapshot for readers.
type machine struct {
	*schemastore.Machine
	loadID    string // identifies this load of __schemas uniquely across all brokers
	committed schemastore.Snapshot
}

// Registrar runs the schema registry on one broker. It is safe for concurrent use.
type Registrar struct {
	o    Options
	life context.Context
	host *coordruntime.Host[*machine, schemastore.Snapshot]

	mu   sync.Mutex
	term Term
	end  context.CancelFunc
}

// Term describes the period during which one broker leads __schemas and serves the registry.
type Term struct {
	// Leader is the broker that leads __schemas. It is this broker while the topic does not exist, and NoBroker
	// during a leader election.
	Leader kafka.BrokerID
	// Context is cancelled when the metadata names a different leader.
	Context context.Context
}

// New returns a Registrar, which does nothing until Start is called. The context of every Term is derived from ctx.
func New(ctx context.Context, o Options) *Registrar {
	r := &Registrar{o: o, life: ctx}
	r.host = coordruntime.New(coordruntime.Options[*machine, schemastore.Snapshot]{Topic: kafka.SchemasTopic, Noun: "schemas",
		Broker: o.Broker, Image: o.Image, Submit: o.Submit, Wall: o.Broker.Confirmer().Stamp, Clock: o.Clock, Log: o.Log, Faults: o.Faults,
		New: newMachine, Act: func(s *shard, committed []schemastore.Snapshot) { publish(s, committed[len(committed)-1]) }})
	r.beginTermLocked(o.Self)
	r.Changed(o.Image())
	return r
}

func newMachine(s *shard) *machine {
	p := s.Partition()
	return &machine{Machine: schemastore.New(), loadID: fmt.Sprintf("%s.%d.%d.%d", p.ID().TopicID, s.Epoch(), s.Load(), p.Offsets().LogEnd)}
}

// publish makes a committed snapshot visible to new sessions. Calls may arrive out of order, so an older snapshot
// never replaces a newer one.
func publish(s *shard, committed schemastore.Snapshot) {
	s.Inspect(func(m *machine) {
		if committed.Seq >= m.committed.Seq {
			m.committed = committed
		}
	})
}

// Start runs the registrar in the background until Close is called.
func (r *Registrar) Start() { r.host.Start() }

// Close stops the registrar.
func (r *Registrar) Close() { r.host.Close() }

// Reconciled notifies the registrar that this broker's partitions or their leaders may have changed. It never
// blocks.
func (r *Registrar) Reconciled() {
	if r.topic() != nil {
		r.host.Reconciled()
	}
}

// topic returns the metadata of __schemas, or nil if the first write to the registry has not created the topic yet.
func (r *Registrar) topic() *meta.Topic { return r.o.Image().TopicByName(kafka.SchemasTopic) }

// Changed notifies the registrar of a new metadata image, and starts a new Term if the leader of __schemas has
// changed. It never blocks.
func (r *Registrar) Changed(image *meta.Image) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := image.TopicByName(kafka.SchemasTopic); t != nil && t.Partitions[0].Leader != r.term.Leader {
		r.end()
		r.beginTermLocked(t.Partitions[0].Leader)
	}
}

// Term returns the current leadership of __schemas according to the local metadata.
func (r *Registrar) Term() Term {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.term
}

func (r *Registrar) beginTermLocked(leader kafka.BrokerID) {
	r.term.Leader = leader
	r.term.Context, r.end = context.WithCancel(r.life)
}

// Status describes the load state and the size of the registry on this broker. It is the zero value if another
// broker leads __schemas.
type Status struct {
	IsUnloaded      bool
	IDs             int
	Bytes, BytesMax int64
}

// Status returns the load state and the size of the registry on this broker. It does not wait for I/O.
func (r *Registrar) Status() Status {
	s := Status{IsUnloaded: len(r.host.Unloaded(r.o.Self)) > 0}
	r.host.Shard(0).Inspect(func(m *machine) {
		if m.committed.State != nil {
			s.IDs, s.Bytes = m.committed.Size()
			s.BytesMax = r.bytesMax()
		}
	})
	return s
}

func (r *Registrar) bytesMax() int64 {
	if r.o.Memory > 0 {
		return min(bytesMax, r.o.Memory/memoryShare)
	}
	return bytesMax
}
