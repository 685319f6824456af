package chartsvc

import (
	"context"
	"maps"
	"slices"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/chart"
)

// A lag changes when a leader appends records or a coordinator stores an offset, which is an append too. A broker that
// appends therefore tells the coordinators, and a coordinator that has heard of no append repeats its last sample.
const (
	// announceEvery is the interval between the announcements of a broker that appends.
	announceEvery = chart.Step / 2
	// announceFor is how long announcements continue after the last append, in case one of them is lost.
	announceFor = chart.Step
	// sampleFor is how long sampling continues after the last activity. A high watermark advances some time after the
	// append, and a new coordinator first loads its groups.
	sampleFor = 2 * chart.Step
)

// pace decides when to announce appends and when to sample.
type pace struct {
	appended, announced time.Time // These are the times of this broker's last append and last announcement.
	// active is the last time at which a lag may have changed, and `step` the start of the last step that was handled.
	active, step time.Time
	// isStale is true if the last sample must not be repeated, because it has unknown values or was skipped.
	isStale bool
	epochs  int64 // epochs is the last result of epochsOf.
}

func (p *pace) isAnnouncementDue(now time.Time) bool {
	return now.Sub(p.appended) < announceFor && now.Sub(p.announced) >= announceEvery
}

func (p *pace) isStepDue(now time.Time) bool { return now.Truncate(chart.Step).After(p.step) }

// beginStep notes that the current step is being handled, and reports whether the step needs a new sample.
func (p *pace) beginStep(now time.Time, epochs int64) (needsSample bool) {
	// After a skipped step, this broker was paused, and may have missed announcements.
	if epochs != p.epochs || now.Sub(p.step) >= 2*chart.Step {
		p.active = now
	}
	p.step, p.epochs = now.Truncate(chart.Step), epochs
	return p.isStale || now.Sub(p.active) < sampleFor
}

// epochsOf returns a number that changes when a coordinator moves, or when a broker starts or is fenced. That broker
// may have appended records without announcing them.
func epochsOf(image *meta.Image) (sum int64) {
	for _, b := range image.Hosts() {
		if !b.Fenced {
			sum += (int64(b.Epoch) + 1) << 20
		}
	}
	for _, p := range coordinatorPartitions(image) {
		sum += int64(p.LeaderEpoch) + 1
	}
	return sum
}

func coordinatorPartitions(image *meta.Image) []meta.Partition {
	if t := image.TopicByName(kafka.OffsetsTopic); t != nil {
		return t.Partitions
	}
	return nil
}

func (s *Service) noteActivity() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pace.active = s.now()
}

// Run announces this broker's appends and samples the lag of its groups, until ctx is done.
func (s *Service) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
			s.announce(ctx)
			s.step(ctx)
		}
	}
}

func (s *Service) announce(ctx context.Context) {
	s.mu.Lock()
	isDue := s.pace.isAnnouncementDue(s.now())
	if isDue {
		s.pace.announced = s.now()
	}
	s.mu.Unlock()
	if !isDue {
		return
	}
	var coordinators []kafka.BrokerID
	for _, p := range coordinatorPartitions(s.o.Image()) {
		if p.Leader != kafka.NoBroker && !slices.Contains(coordinators, p.Leader) {
			coordinators = append(coordinators, p.Leader)
		}
	}
	s.askOthers(ctx, coordinators, appendedRoute, func(kafka.BrokerID, []byte) {})
}

// askOthers requests a route from the brokers other than this one, and calls `take` concurrently with each response.
func (s *Service) askOthers(ctx context.Context, ids []kafka.BrokerID, route string, take func(kafka.BrokerID, []byte)) {
	ctx, cancel := clock.Within(ctx, s.o.Clock, peerTimeout)
	defer cancel()
	parallel.Each(len(ids), len(ids), func(i int) {
		if ids[i] == s.o.Self {
			return
		}
		if body, err := s.o.Ask(ctx, ids[i], route); err == nil {
			take(ids[i], body)
		}
	})
}

// step records the lags for the current step, unless that has been done. An isolated broker records nothing, because
// another broker may coordinate its groups.
func (s *Service) step(ctx context.Context) {
	now, epochs, isIsolated := s.now(), epochsOf(s.o.Image()), s.o.IsIsolated()
	s.mu.Lock()
	isDue := s.pace.isStepDue(now)
	needsSample := isDue && s.pace.beginStep(now, epochs)
	s.mu.Unlock()
	if !isDue {
		return
	}
	isStale := isIsolated
	if needsSample && !isIsolated {
		isStale = s.sample(ctx, now)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pace.isStale = isStale
	switch {
	case isIsolated:
	case needsSample:
		s.lag.EndSample(now)
	default:
		s.lag.Repeat(now)
	}
}

// ShareLag is the number of unfinished records of a share group in one partition, or chart.Unknown.
type ShareLag struct {
	Group string
	Topic kafka.TopicID
	Lag   int64
}

// topicLags holds the lag of one group in each of its topics.
type topicLags map[kafka.TopicID]int64

// add adds the lag of one partition. The sum is unknown if any partition's lag is.
func (l topicLags) add(topic kafka.TopicID, lag int64) {
	if l[topic] == chart.Unknown || lag == chart.Unknown {
		l[topic] = chart.Unknown
		return
	}
	l[topic] += lag
}

// sample records the lag of every group that this broker coordinates, and reports whether some lag is unknown. It reads
// the committed offsets twice instead of copying them, so that its memory does not grow with the number of groups.
func (s *Service) sample(ctx context.Context, now time.Time) (hasUnknown bool) {
	set := func(name string, lags topicLags) {
		for _, lag := range lags {
			hasUnknown = hasUnknown || lag == chart.Unknown
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.lag.Set(now, name, lags)
	}
	ends, written := s.endsOfConsumedTopics(ctx)
	s.mu.Lock()
	s.ends.Add(s.now(), ends)
	s.mu.Unlock()
	s.o.EachGroup(func(name string, offsets []group.Position) { set(name, lagsOf(offsets, ends, written)) })
	shares := map[string]topicLags{}
	for _, x := range s.o.ShareLags(ctx) {
		if shares[x.Group] == nil {
			shares[x.Group] = topicLags{}
		}
		shares[x.Group].add(x.Topic, x.Lag)
	}
	for name, lags := range shares {
		set(name, lags)
	}
	return hasUnknown
}

type highWatermarks = map[kafka.TopicIDPartition]kafka.Offset

// endsOfConsumedTopics returns the high watermarks of the topics in which a group has committed an offset. `written`
// counts the partitions of each topic that are not known to be empty.
func (s *Service) endsOfConsumedTopics(ctx context.Context) (ends highWatermarks, written map[kafka.TopicID]int) {
	wanted, written := map[kafka.TopicIDPartition]struct{}{}, map[kafka.TopicID]int{}
	s.o.EachGroup(func(_ string, offsets []group.Position) {
		for _, p := range offsets {
			wanted[kafka.TopicIDPartition{TopicID: p.TopicID, Partition: p.Partition}], written[p.TopicID] = struct{}{}, 0
		}
	})
	image := s.o.Image()
	for id := range written {
		if t := image.TopicByID(id); t != nil {
			for i := range t.Partitions {
				wanted[kafka.TopicIDPartition{TopicID: id, Partition: kafka.PartitionIndex(i)}] = struct{}{}
			}
		}
	}
	ends = s.o.HighWatermarks(ctx, slices.Collect(maps.Keys(wanted)))
	for p := range wanted {
		if end, known := ends[p]; !known || end > 0 {
			written[p.TopicID]++
		}
	}
	return ends, written
}

// lagsOf returns a group's lag in each topic. The lag is a lower bound if the group lacks an offset in a written partition.
func lagsOf(offsets []group.Position, ends highWatermarks, written map[kafka.TopicID]int) topicLags {
	lags, counted := topicLags{}, map[kafka.TopicID]int{}
	for _, p := range offsets {
		end, known := ends[kafka.TopicIDPartition{TopicID: p.TopicID, Partition: p.Partition}]
		if !known {
			lags.add(p.TopicID, chart.Unknown)
			continue
		}
		lags.add(p.TopicID, int64(max(end-p.Offset, 0)))
		if end > 0 {
			counted[p.TopicID]++
		}
	}
	for topic, lag := range lags {
		if lag != chart.Unknown && counted[topic] < written[topic] {
			lags[topic] = chart.AtLeast(lag)
		}
	}
	return lags
}
