// Package chartsvc records each topic's traffic and each group's lag on one broker, and gathers the records of all
// brokers for the console's charts (decisions/0070). Package chart holds the data. The caller authorizes requests.
//
// # Invariants
//
//   - The service has no timer of its own. While no broker appends records, it sends no request and reads no offset.
//   - Lag is sampled at most once in a step.
//
// # Locks
//
// Service.mu is a leaf lock. It is taken under the lock of a group coordinator's shard.
package chartsvc

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/clienthistory"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/chart"
)

// Only brokers may request these routes.
const (
	// RoutePrefix begins every route that Serve handles.
	RoutePrefix = "chart/"
	// partRoute returns a chart.Part. It is followed by an encoded chart.Query.
	partRoute = RoutePrefix + "part?"
	// appendedRoute tells a group coordinator that the sender has appended records, so that lags may have changed.
	appendedRoute = RoutePrefix + "appended"
)

const (
	// peerTimeout limits the wait for another broker.
	peerTimeout = 1500 * time.Millisecond
	// reportsMax limits the reports that are gathered at once.
	reportsMax = 8
)

// Options holds the dependencies of a Service. All fields are required.
type Options struct {
	Self  kafka.BrokerID
	Clock clock.Clock
	Image func() *meta.Image
	// Ask requests a route from another broker, which passes it to its Service.Serve.
	Ask func(ctx context.Context, to kafka.BrokerID, route string) ([]byte, error)
	// IsIsolated reports whether this broker has lost contact with the controller, and may have been replaced.
	IsIsolated func() bool
	// EachGroup calls `visit` with the committed offsets of each consumer group that this broker coordinates.
	EachGroup func(visit func(name string, offsets []group.Position))
	// HighWatermarks asks the leaders of the partitions. The result lacks the partitions whose leader did not answer.
	HighWatermarks func(context.Context, []kafka.TopicIDPartition) map[kafka.TopicIDPartition]kafka.Offset
	// ShareLags returns the lag of each partition of the share groups that this broker coordinates.
	ShareLags func(context.Context) []ShareLag
}

// Service holds the charts of one broker. It is safe for concurrent use.
type Service struct {
	o       Options
	started time.Time
	wake    chan struct{} // wake tells Run that an announcement or a step is due.
	reports chan struct{} // reports is a semaphore with one element for each report that is being gathered.

	mu      sync.Mutex
	traffic *chart.TrafficLog
	lag     chart.LagLog
	ends    chart.EndLog
	pace    pace
}

// New returns a Service that begins to measure at once.
func New(o Options) *Service {
	s := &Service{o: o, started: o.Clock.Now(), wake: make(chan struct{}, 1), reports: make(chan struct{}, reportsMax)}
	s.traffic = chart.NewTrafficLog(s.now())
	return s
}

// now returns the time at the start plus the monotonic time since then. The steps of all brokers therefore begin
// together if their clocks agree, and a clock that is set does not move them.
func (s *Service) now() time.Time { return s.started.Round(0).Add(s.o.Clock.Since(s.started)) }

// AddTraffic records the traffic since the previous call. The broker must call it every few seconds, also without
// traffic, because these calls drive the sampling of lag.
func (s *Service) AddTraffic(counts []chart.Count) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	s.traffic.Add(now, counts)
	if slices.ContainsFunc(counts, func(c chart.Count) bool { return c.BytesIn > 0 }) {
		s.pace.appended, s.pace.active = now, now
	}
	if s.pace.isAnnouncementDue(now) || s.pace.isStepDue(now) {
		select {
		case s.wake <- struct{}{}:
		default:
		}
	}
}

// EarlierEnds returns the sampled high watermarks that tell when the records of a partition arrived, from `offset` on.
func (s *Service) EarlierEnds(p kafka.TopicIDPartition, offset kafka.Offset) (list []clienthistory.EarlierEnd) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now().UnixMilli()
	for _, sample := range s.ends.Since(p, offset) {
		list = append(list, clienthistory.EarlierEnd{AgeMs: now - int64(sample.At), End: int64(sample.End)})
	}
	return list
}

// Serve handles another broker's request for a route that begins with RoutePrefix.
func (s *Service) Serve(route string) ([]byte, error) {
	if route == appendedRoute {
		s.noteActivity()
		return []byte("ok"), nil
	}
	text, isPart := strings.CutPrefix(route, partRoute)
	q, ok := chart.ParseQuery(text)
	if !isPart || !ok {
		return nil, fmt.Errorf("read the route of a chart: %w", kafka.ErrInvalidRequest)
	}
	part, err := s.part(q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(part)
}

func (s *Service) part(q chart.Query) (chart.Part, error) {
	t := s.o.Image().Served().TopicByName(q.Name)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case q.IsGroup:
		return s.lag.Part(s.now(), q.Name), nil
	case t == nil:
		return chart.Part{}, kafka.ErrUnknownTopicOrPartition
	}
	return s.traffic.Part(s.now(), t.ID), nil
}

// Report gathers the chart of a topic or a group from all live brokers. A group's lag includes only the topics that
// still exist, and for which mayDescribe returns true.
func (s *Service) Report(ctx context.Context, q chart.Query, mayDescribe func(topic string) bool) (chart.Report, error) {
	select {
	case s.reports <- struct{}{}:
		defer func() { <-s.reports }()
	case <-ctx.Done():
		return chart.Report{}, fmt.Errorf("too many charts are requested at once: %w", ctx.Err())
	}
	image, now := s.o.Image(), s.now()
	if q.IsGroup {
		return chart.MergeLag(now, s.gather(ctx, image, q), func(id kafka.TopicID) bool {
			t := image.Served().TopicByID(id)
			return t != nil && mayDescribe(t.Name)
		}), nil
	}
	t := image.Served().TopicByName(q.Name)
	if t == nil {
		return chart.Report{}, kafka.ErrUnknownTopicOrPartition
	}
	var replicas []kafka.BrokerID
	for _, p := range t.Partitions {
		replicas = append(replicas, p.Replicas...)
	}
	slices.Sort(replicas)
	return chart.MergeTraffic(now, s.gather(ctx, image, q), slices.Compact(replicas)), nil
}

// gather returns the parts of the brokers that answer in time. It asks all live brokers, because a former replica or
// coordinator still has its share of the hour.
func (s *Service) gather(ctx context.Context, image *meta.Image, q chart.Query) map[kafka.BrokerID]chart.Part {
	parts := map[kafka.BrokerID]chart.Part{}
	if own, err := s.part(q); err == nil {
		parts[s.o.Self] = own
	}
	var live []kafka.BrokerID
	for _, b := range image.Hosts() {
		if !b.Fenced {
			live = append(live, b.ID)
		}
	}
	var mu sync.Mutex
	s.askOthers(ctx, live, partRoute+q.Encode(), func(id kafka.BrokerID, body []byte) {
		var part chart.Part
		if json.Unmarshal(body, &part) == nil {
			mu.Lock()
			defer mu.Unlock()
			parts[id] = part
		}
	})
	return parts
}
