package coord

import (
	"context"
	"maps"
	"slices"
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/consumer"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// assigner has target assignments computed outside the shards' locks, and tells groups when their topics have changed.
type assigner struct {
	kick chan struct{}
	// matching bounds the jobs that match patterns side by side. Those without never wait for them.
	matching chan struct{}

	mu struct {
		sync.Mutex // a leaf
		jobs       []assignment
		topics     map[string]struct{} // created, deleted or grown since groups were told
		rights     bool                // rules or settings have changed since
	}
}

// assignment is a job with the shard that its result goes to. A group has at most one.
type assignment struct {
	shard *shard
	job   *consumer.Job
}

const matchingAtOnce = 8

func newAssigner() *assigner {
	a := &assigner{kick: make(chan struct{}, 1), matching: make(chan struct{}, matchingAtOnce)}
	a.mu.topics = map[string]struct{}{}
	return a
}

func (a *assigner) poke() { clock.Signal(a.kick) }

// add never waits.
func (a *assigner) add(s *shard, jobs []*consumer.Job) {
	if len(jobs) == 0 {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, job := range jobs {
		a.mu.jobs = append(a.mu.jobs, assignment{s, job})
	}
	a.poke()
}

// changed notes what an entry of the metadata means for assignments. New leaders and replicas mean nothing.
func (a *assigner) changed(delta meta.Delta, image *meta.Image) {
	if image.FeatureLevel() < meta.LevelTransactions {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, id := range delta.TopicIDs() {
		before, after := delta.From().Served().TopicByID(id), image.Served().TopicByID(id)
		same := before != nil && after != nil && before.Name == after.Name // a snapshot can skip a deletion and its undoing
		if before != nil && !same {
			a.mu.topics[before.Name] = struct{}{}
		}
		if after != nil && (!same || len(before.Partitions) != len(after.Partitions)) {
			a.mu.topics[after.Name] = struct{}{}
		}
	}
	a.mu.rights = a.mu.rights || delta.Security() || delta.ConfigsOfBrokers()
	if a.mu.rights || len(a.mu.topics) > 0 {
		a.poke()
	}
}

// take tells the groups of shards what has changed, and returns the jobs that wait.
func (a *assigner) take(shards []*shard) []assignment {
	a.mu.Lock()
	jobs, topics, rights := a.mu.jobs, slices.Sorted(maps.Keys(a.mu.topics)), a.mu.rights
	a.mu.jobs, a.mu.topics, a.mu.rights = nil, map[string]struct{}{}, false
	a.mu.Unlock()
	for _, s := range shards {
		if len(topics) > 0 {
			s.Tell(func(m *groups, now kafka.Timestamp) group.Effects { return m.Consumers().Reconsider(now, topics) })
		}
		if rights {
			s.Tell(func(m *groups, now kafka.Timestamp) group.Effects { return m.Consumers().Reconsider(now, nil) })
		}
	}
	return jobs
}

// assign runs a job and brings the result to its group.
func (c *Coordinator) assign(ctx context.Context, a assignment) {
	if a.job.HasPatterns() {
		select {
		case c.assigner.matching <- struct{}{}:
			defer func() { <-c.assigner.matching }()
		case <-ctx.Done():
			return
		}
	}
	result := a.job.Run(c.metadata(ctx.Done()))
	if ctx.Err() == nil {
		a.shard.Tell(func(m *groups, now kafka.Timestamp) group.Effects { return m.Consumers().Adopt(now, result) })
	}
}
