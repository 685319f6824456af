// Package registrar runs the schema registry's machine (package subjects) on the broker that leads __schemas.
//
// # Invariants
//
//  1. A session shows only what is committed. That a thing is absent, or the newest, is known only after Session.Confirm.
//  2. Only a change that writes creates the topic.
package registrar

import (
	"context"
	"fmt"
	"log/slog"
	"sync"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/host"
	"holdfast/internal/coordinator/subjects"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/broker"
)

const (
	// bytesMax is what all schemas, subjects and versions may take together.
	bytesMax = 256 << 20
	// memoryShare is the part of a limited memory, one in so many, that they may take.
	memoryShare = 4
)

// Options are what a registrar is made of. All fields are set.
type Options struct {
	Self   kafka.BrokerID
	Broker *broker.Broker
	Image  func() *meta.Image
	Submit func(context.Context, controller.Command) (controller.Reply, error)
	// IsFollowed reports whether a link still copies a subject that it has brought. It never waits.
	IsFollowed func(link, subject string) bool
	Clock      clock.Clock
	Log        *slog.Logger
	// Memory is the most that the process may use, in bytes; 0: as much as there is.
	Memory int64
	Faults host.Faults
}

type shard = host.Shard[*machine, subjects.Snapshot]

// machine has the committed state beside the one that changes.
type machine struct {
	*subjects.Machine
	life      string // no other load, on any broker, has the same
	committed subjects.Snapshot
}

// Registrar is safe for concurrent use.
type Registrar struct {
	o    Options
	life context.Context
	host *host.Host[*machine, subjects.Snapshot]

	mu   sync.Mutex
	term Term
	end  context.CancelFunc
}

// Term is who answers for the registry.
type Term struct {
	// Leader is this broker while there is no topic, and NoBroker during an election.
	Leader kafka.BrokerID
	// Lasts ends when the metadata names another leader.
	Lasts context.Context
}

// New makes one. Start begins its work, and every term ends with ctx.
func New(ctx context.Context, o Options) *Registrar {
	r := &Registrar{o: o, life: ctx}
	r.host = host.New(host.Options[*machine, subjects.Snapshot]{Topic: kafka.SchemasTopic, Noun: "schemas", Broker: o.Broker,
		Image: o.Image, Submit: o.Submit, Wall: o.Broker.Confirmer().Stamp, Clock: o.Clock, Log: o.Log, Faults: o.Faults,
		New: newMachine, Act: func(s *shard, committed []subjects.Snapshot) { publish(s, committed[len(committed)-1]) }})
	r.beginTermLocked(o.Self)
	r.Changed(o.Image())
	return r
}

func newMachine(s *shard) *machine {
	p := s.Partition()
	return &machine{Machine: subjects.New(), life: fmt.Sprintf("%s.%d.%d.%d", p.ID().TopicID, s.Epoch(), s.Load(), p.Offsets().LogEnd)}
}

// publish may be called out of order.
func publish(s *shard, committed subjects.Snapshot) {
	s.Look(func(m *machine) {
		if committed.Seq >= m.committed.Seq {
			m.committed = committed
		}
	})
}

// Start begins the work, until Close.
func (r *Registrar) Start() { r.host.Start() }

// Close ends it.
func (r *Registrar) Close() { r.host.Close() }

// Reconciled tells that partitions or leaders may have changed. It never waits.
func (r *Registrar) Reconciled() {
	if r.topic() != nil {
		r.host.Reconciled()
	}
}

// topic is nil until a schema is registered.
func (r *Registrar) topic() *meta.Topic { return r.o.Image().InternalTopic(kafka.SchemasTopic) }

// Changed tells that the metadata has moved to image. It never waits.
func (r *Registrar) Changed(image *meta.Image) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := image.InternalTopic(kafka.SchemasTopic); t != nil && t.Partitions[0].Leader != r.term.Leader {
		r.end()
		r.beginTermLocked(t.Partitions[0].Leader)
	}
}

// Term is the one that the metadata here knows.
func (r *Registrar) Term() Term {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.term
}

func (r *Registrar) beginTermLocked(leader kafka.BrokerID) {
	r.term.Leader = leader
	r.term.Lasts, r.end = context.WithCancel(r.life)
}

// Standing is how the registry is on this broker. It is zero where another one leads it.
type Standing struct {
	IsUnloaded      bool
	IDs             int
	Bytes, BytesMax int64
}

// Standing never waits.
func (r *Registrar) Standing() Standing {
	s := Standing{IsUnloaded: len(r.host.Unloaded(r.o.Self)) > 0}
	r.host.Shard(0).Look(func(m *machine) {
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
