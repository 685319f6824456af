package groupsvc

import (
	"context"
	"maps"
	"slices"
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/coordinator/group"
	"holdfast/internal/coordinator/groupconsumer"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// assigner queues the jobs that compute target assignments outside the shard locks. It also collects changes of
// topics and ACLs and passes them on to the groups.
type assigner struct {
	kick chan struct{}
	// matching is a semaphore that limits how many jobs with regex subscriptions run concurrently. Jobs without
	// patterns never wait for it.
	matching chan struct{}

	mu struct {
		sync.Mutex // no other lock is acquired while this one is held
		jobs       []queuedJob
		// topics holds the topics that were created, deleted or given more partitions since the groups were last
		// notified.
		topics             map[string]struct{}
		permissionsChanged bool // true if ACLs or broker settings changed since the groups were last notified
	}
}

// queuedJob is an assignment job together with the shard that gets the result. A group has at most one job at a
// time.
type queuedJob struct {
	shard *shard
	job   *groupconsumer.Job
}

const matchingAtOnce = 8

func newAssigner() *assigner {
	a := &assigner{kick: make(chan struct{}, 1), matching: make(chan struct{}, matchingAtOnce)}
	a.mu.topics = map[string]struct{}{}
	return a
}

func (a *assigner) poke() { clock.Signal(a.kick) }

// add queues assignment jobs of the shard s. It never blocks.
func (a *assigner) add(s *shard, jobs []*groupconsumer.Job) {
	if len(jobs) == 0 {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, job := range jobs {
		a.mu.jobs = append(a.mu.jobs, queuedJob{s, job})
	}
	a.poke()
}

// changed records the parts of a metadata delta that affect target assignments: topics, partition counts, ACLs and
// broker settings. Changes of leaders and replicas are ignored.
func (a *assigner) changed(delta meta.Delta, image *meta.Image) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, id := range delta.TopicIDs() {
		before, after := delta.From().Served().TopicByID(id), image.Served().TopicByID(id)
		// Compare the names too, because a metadata snapshot can skip over a deletion and an undelete under another
		// name.
		same := before != nil && after != nil && before.Name == after.Name
		if before != nil && !same {
			a.mu.topics[before.Name] = struct{}{}
		}
		if after != nil && (!same || len(before.Partitions) != len(after.Partitions)) {
			a.mu.topics[after.Name] = struct{}{}
		}
	}
	a.mu.permissionsChanged = a.mu.permissionsChanged || delta.Security() || delta.ConfigsOfBrokers()
	if a.mu.permissionsChanged || len(a.mu.topics) > 0 {
		a.poke()
	}
}

// take notifies the groups in `shards` of the collected metadata changes, and removes and returns the queued jobs.
func (a *assigner) take(shards []*shard) []queuedJob {
	a.mu.Lock()
	jobs, topics, permissionsChanged := a.mu.jobs, slices.Sorted(maps.Keys(a.mu.topics)), a.mu.permissionsChanged
	a.mu.jobs, a.mu.topics, a.mu.permissionsChanged = nil, map[string]struct{}{}, false
	a.mu.Unlock()
	for _, s := range shards {
		if len(topics) > 0 {
			s.Command(func(m *groups, now kafka.Timestamp) group.Effects { return m.Consumers().MetadataChanged(now, topics) })
		}
		if permissionsChanged {
			s.Command(func(m *groups, now kafka.Timestamp) group.Effects { return m.Consumers().MetadataChanged(now, nil) })
		}
	}
	return jobs
}

// assign runs an assignment job and passes the result to the job's group.
func (c *Coordinator) assign(ctx context.Context, a queuedJob) {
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
		a.shard.Command(func(m *groups, now kafka.Timestamp) group.Effects { return m.Consumers().Adopt(now, result) })
	}
}
