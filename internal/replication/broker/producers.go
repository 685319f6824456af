package broker

import (
	"context"
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// ProducersKeptFor is how long a silent producer is remembered, however short memory is: its retry would be stored twice.
	// Clients give a batch up after two to five minutes by default.
	ProducersKeptFor = 15 * time.Minute
	// shedFirst is the silence of the producers that go first. Each further round takes half of it.
	shedFirst = 64 * ProducersKeptFor
	shedEvery = 5 * time.Second
)

// ProducerMemory is what the partitions of a broker remember of producers, in bytes.
type ProducerMemory struct {
	Bytes, Max int64
	// Forgotten counts, since the start, each producer that a partition has forgotten to make room.
	Forgotten int64
}

// IsHigh reports whether an operator should know.
func (m ProducerMemory) IsHigh() bool { return m.Bytes > m.Max/2 }

// isShort reports whether silent producers are forgotten. That begins below the bound, so that no new producer waits while there are any.
func (m ProducerMemory) isShort() bool { return m.Bytes > m.Max/4*3 }

// IsFull reports whether new producers have to wait.
func (m ProducerMemory) IsFull() bool { return m.Bytes > m.Max }

// ProducerMemory is that of the moment.
func (b *Broker) ProducerMemory() ProducerMemory {
	return ProducerMemory{Bytes: b.o.Dir.Stats().ProducerBytes.Load(), Max: b.Settings().ProducerBytesMax, Forgotten: b.shed.Load()}
}

// shedProducers forgets producers while memory is short, those that have been silent for longest first.
func (b *Broker) shedProducers(ctx context.Context) {
	for silence := shedFirst; silence >= ProducersKeptFor && b.ProducerMemory().isShort(); silence /= 2 {
		now, err := b.Confirmer().Now()
		if err != nil {
			return // nobody knows who is silent; health says why
		}
		for p := range b.slowly(ctx) {
			b.shed.Add(int64(p.ShedProducers(now - kafka.Timestamp(silence.Milliseconds()))))
			if !b.ProducerMemory().isShort() {
				return
			}
		}
	}
}
