package loadmeter

import (
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
)

// Status describes the load of a cluster for operators. It is the response to GET /v1/load.
type Status struct {
	// PeriodMs is the time over which the traffic is smoothed.
	PeriodMs int64 `json:"period_ms"`
	// Continuous is true if continuous balancing is switched on.
	Continuous bool `json:"continuous_balancing"`
	// Brokers holds the brokers that have reported their load.
	Brokers map[kafka.BrokerID]BrokerStatus `json:"brokers"`
	// Topics holds the topics that have traffic. The value is nil if the traffic is unknown, because a leader has not
	// reported. Topics that are missing are idle. The key is the topic id, so that users learn nothing about the names
	// of topics that they may not describe.
	Topics map[string]*Rates `json:"topics"`
}

// Rates is smoothed traffic in bytes per second. It does not include replication.
type Rates struct {
	In  int64 `json:"in_bytes_per_second"`  // In is what producers write.
	Out int64 `json:"out_bytes_per_second"` // Out is what consumers read.
}

// BrokerStatus holds the traffic of a broker's producers and consumers, and the usage of its disk.
type BrokerStatus struct {
	Rates
	DiskPercent int `json:"disk_percent"` // DiskPercent is -1 if it is unknown.
}

// OfTopic returns the traffic of a topic, or nil if it is unknown. `s` may be nil.
func (s *Status) OfTopic(id kafka.TopicID) *Rates {
	if s == nil {
		return nil
	}
	if rates, listed := s.Topics[id.String()]; listed {
		return rates
	}
	return &Rates{}
}

// OfBroker returns the load of a broker, or nil if it is unknown. `s` may be nil.
func (s *Status) OfBroker(id int32) *BrokerStatus {
	if s == nil {
		return nil
	}
	if b, reported := s.Brokers[kafka.BrokerID(id)]; reported {
		return &b
	}
	return nil
}

// Status sums up the traffic by broker and by topic. A partition's traffic counts for its current leader, except
// for the reads that a follower has served.
func (f *Figures) Status(image *meta.Image) Status {
	s := Status{PeriodMs: f.period.Milliseconds(), Brokers: map[kafka.BrokerID]BrokerStatus{}, Topics: map[string]*Rates{}}
	for id, r := range f.reports {
		s.Brokers[id] = BrokerStatus{DiskPercent: r.DiskPercent}
	}
	for id, rate := range f.Traffic {
		if p, exists := image.Partition(id); exists {
			s.add(image.TopicByID(id.TopicID), p.Leader, Rates(rate))
		}
	}
	for replica, out := range f.followerReads {
		s.add(image.TopicByID(replica.Of.TopicID), replica.Broker, Rates{Out: out})
	}
	f.markUnknownTopics(image, s.Topics)
	return s
}

// add counts traffic for a topic and a broker, unless the topic was deleted.
func (s *Status) add(t *meta.Topic, broker kafka.BrokerID, rate Rates) {
	if t == nil || t.Deleted != nil {
		return
	}
	sum := s.OfTopic(t.ID)
	s.Topics[t.ID.String()] = &Rates{In: sum.In + rate.In, Out: sum.Out + rate.Out}
	if b, reported := s.Brokers[broker]; reported {
		b.In, b.Out = b.In+rate.In, b.Out+rate.Out
		s.Brokers[broker] = b
	}
}

// markUnknownTopics sets to nil the traffic of each topic that has a leader without a report.
func (f *Figures) markUnknownTopics(image *meta.Image, topics map[string]*Rates) {
	isSilent := func(id kafka.BrokerID) bool {
		_, reported := f.reports[id]
		return !reported && id != kafka.NoBroker
	}
	if !slices.ContainsFunc(image.Hosts(), func(b *meta.Broker) bool { return isSilent(b.ID) }) {
		return
	}
	for t := range image.EachTopic() {
		for i := 0; t.Deleted == nil && i < len(t.Partitions); i++ {
			if isSilent(t.Partitions[i].Leader) {
				topics[t.ID.String()] = nil
				break
			}
		}
	}
}
