package risk

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Tally is the numbers of a Report, without its lists.
type Tally struct {
	Margin
	Topics [len(levelNames)]int // by Level
}

// shapesKept bounds what TallyOf remembers of partitions that it has judged.
const shapesKept = 20_000

// TallyOf is what Assess says of a cluster that has these topics instead of its own. It keeps no topic, so the caller may use
// the same memory for each. Of the partitions that differ only in which of equal brokers hold them, it judges one.
func TallyOf(c Cluster, topics iter.Seq[*Topic]) (tally Tally) {
	c.Topics = nil
	a, sum := newAssessment(c), newMargins()
	s := sampler{kinds: a.kindsOfBrokers(), samples: map[string]*sample{}}
	ofAll := levelOf(nil, slices.Concat(a.unknown, c.UnknownOfClients))
	for t := range topics {
		few := *t
		few.Partitions = s.samplesOf(t)
		r, least := a.topic(&few)
		tally.Topics[max(r.Level, ofAll)]++
		sum.add(least, len(r.Unknown) > 0)
		if len(s.samples) > shapesKept || len(a.shapes) > shapesKept {
			clear(s.samples)
			clear(a.shapes)
		}
	}
	tally.Margin = sum.of(a)
	return tally
}

// kindsOfBrokers gives the same number to the members that may take each other's place in a partition without a change of its
// level or margin. 0 is the kind of those that are not registered.
func (a *assessment) kindsOfBrokers() map[kafka.BrokerID]int {
	traits := map[kafka.BrokerID]string{}
	for id, m := range a.members {
		traits[id] = fmt.Sprint(m.Down, m.Temporary, m.Doubt != "")
	}
	for i, p := range a.places {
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

// sampler finds one partition to stand for all that are like it.
type sampler struct {
	kinds   map[kafka.BrokerID]int
	samples map[string]*sample
	topics  int // so far
	key     []byte
	chosen  []Partition
}

type sample struct {
	Partition
	topic int // the last one that had it
}

// samplesOf is valid until the next call.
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

// describe sets the key: the kind of each replica's broker, and which of the replicas have which role.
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
