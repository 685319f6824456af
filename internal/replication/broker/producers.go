package broker

import (
	"context"
	"time"

	"holdfast/internal/protocol/kafka"
)

const (
	// ProducersKeptFor is the minimum time for which an idle producer's state is kept, even under memory pressure.
	// Without the state, a retry would be stored twice. By default, clients stop retrying a batch after two to five
	// minutes.
	ProducersKeptFor = 15 * time.Minute
	// shedFirstIdle is the idle time after which producers are evicted in the first round. Each further round
	// halves that time.
	shedFirstIdle = 64 * ProducersKeptFor
	shedEvery     = 5 * time.Second
	// producerMemoryShare leaves the whole default of 160 MiB to a container of 1 GiB, the Helm chart's default.
	producerMemoryShare = 6
)

// ProducerMemory describes the memory, in bytes, that producer state uses in all partitions of a broker.
type ProducerMemory struct {
	Bytes, Max int64
	// Forgotten counts the producer states that were evicted to free memory since the broker started. A producer
	// counts once per partition.
	Forgotten int64
}

// IsHigh reports whether producer state uses more than half of its limit, which warrants a warning to the operator.
func (m ProducerMemory) IsHigh() bool { return m.Bytes > m.Max/2 }

// shouldShed reports whether idle producers should be evicted. Eviction starts at three quarters of the limit, so
// that new producers need not wait while idle producers remain.
func (m ProducerMemory) shouldShed() bool { return m.Bytes > m.Max/4*3 }

// IsFull reports whether producer state exceeds its limit, so that new producers have to wait.
func (m ProducerMemory) IsFull() bool { return m.Bytes > m.Max }

// ProducerMemory returns the current memory use of producer state.
func (b *Broker) ProducerMemory() ProducerMemory {
	return ProducerMemory{Bytes: b.o.Dir.Stats().ProducerBytes.Load(), Max: b.producerBytesMax(), Forgotten: b.shed.Load()}
}

// producerBytesMax returns producer.state.max.bytes. Unless the operator has set it, a small container lowers it.
func (b *Broker) producerBytesMax() int64 {
	s := b.Settings()
	if b.o.Memory == 0 || s.IsInFile("producer.state.max.bytes") {
		return s.ProducerBytesMax
	}
	return min(s.ProducerBytesMax, b.o.Memory/producerMemoryShare)
}

// shedProducers evicts the state of idle producers until enough memory is free, starting with the producers that
// have been idle longest.
func (b *Broker) shedProducers(ctx context.Context) {
	for silence := shedFirstIdle; silence >= ProducersKeptFor && b.ProducerMemory().shouldShed(); silence /= 2 {
		now, err := b.Confirmer().Now()
		if err != nil {
			return // Idle times are unknown without a trusted clock. The health check reports the cause.
		}
		for p := range b.slowly(ctx) {
			b.shed.Add(int64(p.ShedProducers(now - kafka.Timestamp(silence.Milliseconds()))))
			if !b.ProducerMemory().shouldShed() {
				return
			}
		}
	}
}
