package risk

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/protocol/kafka"
)

// Tally holds only the numbers of a Report: the cluster's Margin and the topic counts.
type Tally struct {
	Margin
	Topics [finding.CanLose + 1]int // Topics counts the topics, indexed by their verdict.
}

// maxCached limits the number of partition assessments and samples that TallyOf caches.
const maxCached = 20_000

// TallyOf returns the numbers that Assess would report for the cluster `c` with `topics` in place of c.Topics. It
// retains no topic, so the caller may reuse the same memory for each. Of the partitions that differ only by
// interchangeable brokers, it assesses just one.
func TallyOf(c Cluster, topics iter.Seq[*Topic]) (tally Tally) {
	c.Topics = nil
	a, sum := newAssessment(c), newMarginAccumulator()
	s := sampler{kinds: a.kindsOfBrokers(), samples: map[string]*sample{}}
	ofAll := levelOf(nil, slices.Concat(a.unknown, c.UnknownOfClients))
	for t := range topics {
		few := *t
		few.Partitions = s.samplesOf(t)
		r, least := a.topic(&few)
		tally.Topics[max(r.Level, ofAll)]++
		sum.add(least, len(r.Unknown) > 0)
		if len(s.samples) > maxCached || len(a.cache) > maxCached {
			clear(s.samples)
			clear(a.cache)
		}
	}
	tally.Margin = sum.result(a)
	return tally
}

// kindsOfBrokers assigns the same number to members that are interchangeable: swapping them in a partition changes
// neither its level nor its margin. Unregistered members have the number 0.
func (a *assessment) kindsOfBrokers() map[kafka.BrokerID]int {
	traits := map[kafka.BrokerID]string{}
	for id, m := range a.members {
		traits[id] = fmt.Sprint(m.Down, m.Temporary, m.Unreliable != "", a.members.hasDiskFault(id))
	}
	for i, p := range a.domains {
		for _, id := range p.members {
			traits[id] += fmt.Sprint(" place ", i)
		}
	}
	for _, link := range a.broken {
		traits[link.Low] += fmt.Sprint(" itself ", link.Low)
		traits[link.High] += fmt.Sprint(" itself ", link.High)
	}
	kinds, numbers := map[kafka.BrokerID]int{}, map[string]int{}
	for id, text := range traits {
		if numbers[text] == 0 {
			numbers[text] = len(numbers) + 1
		}
		kinds[id] = numbers[text]
	}
	return kinds
}

// sampler picks one representative for each set of equivalent partitions.
type sampler struct {
	kinds   map[kafka.BrokerID]int
	samples map[string]*sample
	topics  int // topics counts the topics seen so far.
	key     []byte
	chosen  []Partition
}

type sample struct {
	Partition
	topic int // topic is the sequence number of the last topic that used this sample.
}

// samplesOf returns one representative for each set of equivalent partitions in the topic. The result is valid
// until the next call.
func (s *sampler) samplesOf(t *Topic) []Partition {
	s.topics++
	s.chosen = s.chosen[:0]
	for i := range t.Partitions {
		s.describe(&t.Partitions[i])
		x := s.samples[string(s.key)]
		if x == nil {
			x = &sample{Partition: t.Partitions[i]}
			s.samples[string(s.key)] = x
		}
		if x.topic != s.topics {
			x.topic, s.chosen = s.topics, append(s.chosen, x.Partition)
		}
	}
	return s.chosen
}

// describe sets s.key to a value that is equal for equivalent partitions. It encodes the min ISR, the kind of each
// replica's broker, and which replicas are leader, in the ISR and in the ELR.
func (s *sampler) describe(p *Partition) {
	key := binary.AppendVarint(binary.AppendVarint(s.key[:0], int64(p.MinISR)), int64(len(p.Replicas)))
	for _, id := range p.Replicas {
		key = binary.AppendVarint(key, int64(s.kinds[id]))
	}
	for _, role := range [...][]kafka.BrokerID{{p.Leader}, p.ISR, p.ELR} {
		key = binary.AppendVarint(key, int64(len(role)))
		for _, id := range role {
			at := slices.Index(p.Replicas, id)
			key = binary.AppendVarint(key, int64(at))
			if at < 0 {
				key = binary.AppendVarint(key, int64(id))
			}
		}
	}
	s.key = key
}
