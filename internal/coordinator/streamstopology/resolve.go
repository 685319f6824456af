package streamstopology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/protocol/wire"
)

// Status says whether a topology can run. The values other than Ready are status codes of StreamsGroupHeartbeat.
type Status int8

// These are the results of Resolve. Ready is never sent, because the code 0 means a stale topology to a client.
const (
	Ready                        Status = 0
	MissingSourceTopics          Status = 1
	IncorrectlyPartitionedTopics Status = 2
	MissingInternalTopics        Status = 3
)

// Resolution is what a topology needs and yields with the current topics. It shares memory with the topology.
type Resolution struct {
	Status Status
	Detail string // for the client; empty if Status is Ready
	// Subtopologies is in the order of Topology.Subtopologies. It is nil if no task may run.
	Subtopologies []Resolved
	// Create lists the missing internal topics by name, if Status is MissingInternalTopics. Each has its partition
	// count. A replication factor of -1 means the default.
	Create []wire.TopicInfo

	counts map[string]int32
}

// AfterStart returns the resolution for an application that has already run. An internal topic that it lacks was deleted, and
// is not created again.
func (r *Resolution) AfterStart() *Resolution {
	if r.Status != MissingInternalTopics {
		return r
	}
	return &Resolution{Status: r.Status, Detail: DeletedDetail(names(r.Create))}
}

// DeletedDetail tells an application how to end the wait for its deleted internal topics.
func DeletedDetail(topics []string) string {
	return fmt.Sprintf("the internal topics %s were deleted while the application ran: bring them back with `holdfast topic undelete`. "+
		"If the deletion is final, stop all instances, and run kafka-streams-application-reset.sh with --input-topics", summary(topics))
}

// Resolved describes the tasks of one subtopology. Task p reads partition p of each input that has it.
type Resolved struct {
	ID       string
	Tasks    int32
	Stateful bool // it has a changelog
}

// Resolve derives the tasks and the internal topics of `t`. partitionCount reports whether a topic exists, and its
// size. Creating some or all topics of the result does not change the counts in later results.
func Resolve(t *Topology, partitionCount func(topic string) (int32, bool)) *Resolution {
	r := newResolver(t, partitionCount)
	if len(r.missingSources) > 0 {
		return failed(MissingSourceTopics, "the source topics %s do not exist: create them", summary(sortedSet(r.missingSources)))
	}
	r.propagate()
	r.keepExisting()
	if failure := r.copartition(); failure != nil {
		return failure
	}
	list, tasks := r.subtopologies()
	if tasks > MaxTasks {
		return failed(IncorrectlyPartitionedTopics, "the topology has %d tasks, and at most %d are allowed: use topics with fewer "+
			"partitions, or split the application", tasks, MaxTasks)
	}
	return cmp.Or(r.countChangelogs(list), r.checkInternalTopics(), &Resolution{Subtopologies: list, counts: r.counts})
}

func failed(status Status, format string, args ...any) *Resolution {
	return &Resolution{Status: status, Detail: fmt.Sprintf(format, args...)}
}

// summary joins the first items of a list, and counts the others.
func summary(items []string) string {
	const most = 5
	if len(items) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(items[:most], ", "), len(items)-most)
	}
	return strings.Join(items, ", ")
}

// resolver holds the state of one call of Resolve. A flexible topic is a repartition topic without a fixed count.
type resolver struct {
	*Topology
	existing       func(topic string) (int32, bool)
	counts         map[string]int32 // the partition count that each topic must have
	flexible       map[string][]int // the subtopologies that read each flexible topic
	missingSources []string
}

func newResolver(t *Topology, existing func(topic string) (int32, bool)) *resolver {
	r := &resolver{Topology: t, existing: existing, counts: map[string]int32{}, flexible: map[string][]int{}}
	for _, s := range t.Subtopologies {
		for _, name := range s.SourceTopics {
			count, exists := existing(name)
			r.counts[name] = max(r.counts[name], count)
			if !exists {
				r.missingSources = append(r.missingSources, name)
			}
		}
		for _, topic := range s.RepartitionSourceTopics {
			r.counts[topic.Topic] = max(r.counts[topic.Topic], topic.NumPartitions)
		}
	}
	for i, s := range t.Subtopologies {
		for _, topic := range s.RepartitionSourceTopics {
			if r.counts[topic.Topic] == 0 {
				r.flexible[topic.Topic] = append(r.flexible[topic.Topic], i)
			}
		}
	}
	return r
}

func (r *resolver) largest(topics []string) (count int32) {
	for _, name := range topics {
		count = max(count, r.counts[name])
	}
	return count
}

// propagate gives each flexible topic the largest count among the source topics and fixed topics whose records reach
// it through flexible topics. It returns the flexible topics that none reaches. Starting from the largest count
// visits each subtopology once, also in a cycle such as that of a foreign-key join.
func (r *resolver) propagate() (unknown []string) {
	known, order := make([]int32, len(r.Subtopologies)), make([]int, len(r.Subtopologies))
	for i, s := range r.Subtopologies {
		known[i], order[i] = r.largest(Inputs(s)), i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(known[b], known[a]) })
	visited := make([]bool, len(order))
	for _, start := range order {
		for queue := []int{start}; len(queue) > 0 && known[start] > 0; queue = queue[1:] {
			if visited[queue[0]] {
				continue
			}
			visited[queue[0]] = true
			for _, sink := range r.Subtopologies[queue[0]].RepartitionSinkTopics {
				if r.flexible[sink] != nil && r.counts[sink] == 0 {
					r.counts[sink] = known[start]
					queue = append(queue, r.flexible[sink]...)
				}
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(r.topics), func(name string) bool { return r.flexible[name] == nil || r.counts[name] > 0 })
}

// keepExisting lets a flexible topic keep a smaller count that Kafka may have given it. Kafka takes the count from
// whichever writer it visits first, and ignores the repartition topics that it has not visited yet.
func (r *resolver) keepExisting() {
	for _, s := range r.Subtopologies {
		least := r.largest(s.SourceTopics)
		for _, sink := range s.RepartitionSinkTopics {
			if count, exists := r.existing(sink); exists && r.flexible[sink] != nil && count >= least {
				r.counts[sink] = min(r.counts[sink], count)
			}
		}
	}
}

// copartition adapts the flexible topics of each copartition group, and returns a failure if counts still differ. As
// in Kafka, the topics downstream of an adapted topic keep their counts.
func (r *resolver) copartition() *Resolution {
	var groups [][]string
	for _, s := range r.Subtopologies {
		for _, g := range s.CopartitionGroups {
			var topics []string
			for _, i := range g.SourceTopics {
				topics = append(topics, s.SourceTopics[i])
			}
			for _, i := range g.RepartitionSourceTopics {
				topics = append(topics, s.RepartitionSourceTopics[i].Topic)
			}
			r.adapt(topics)
			groups = append(groups, topics)
		}
	}
	for _, topics := range groups {
		if i := slices.IndexFunc(topics, func(name string) bool { return r.counts[name] != r.counts[topics[0]] }); i >= 0 {
			return failed(IncorrectlyPartitionedTopics, "%s has %d partitions and %s has %d, but they must be copartitioned: give "+
				"them the same count, or repartition one in the application",
				topics[0], r.counts[topics[0]], topics[i], r.counts[topics[i]])
		}
	}
	return nil
}

// adapt gives the flexible topics of a copartition group the count of its other topics. Without others, they get the
// largest of their own counts, for which a topic that exists counts with its actual size.
func (r *resolver) adapt(group []string) {
	var fixed, largest int32
	for _, name := range group {
		if r.flexible[name] == nil {
			fixed = r.counts[name]
		} else if count, exists := r.existing(name); exists {
			largest = max(largest, count)
		} else {
			largest = max(largest, r.counts[name])
		}
	}
	for _, name := range group {
		if r.flexible[name] != nil {
			r.counts[name] = cmp.Or(fixed, largest)
		}
	}
}

// subtopologies returns the tasks of each subtopology and their total.
func (r *resolver) subtopologies() (list []Resolved, tasks int64) {
	for _, s := range r.Subtopologies {
		resolved := Resolved{ID: s.SubtopologyID, Tasks: r.largest(Inputs(s)), Stateful: len(s.StateChangelogTopics) > 0}
		list = append(list, resolved)
		tasks += int64(resolved.Tasks)
	}
	return list, tasks
}

// countChangelogs gives each changelog one partition per task. It fails if the topic has another count already, as
// an input that also serves as a changelog can.
func (r *resolver) countChangelogs(list []Resolved) *Resolution {
	for i, s := range r.Subtopologies {
		for _, name := range names(s.StateChangelogTopics) {
			r.counts[name] = cmp.Or(r.counts[name], list[i].Tasks)
			if r.counts[name] != list[i].Tasks {
				return failed(IncorrectlyPartitionedTopics, "%s has %d partitions, but is the changelog of %d tasks: give the store a "+
					"changelog of its own", name, r.counts[name], list[i].Tasks)
			}
		}
	}
	return nil
}

// checkInternalTopics returns a failure if an internal topic has the wrong count or does not exist.
func (r *resolver) checkInternalTopics() *Resolution {
	var create []wire.TopicInfo
	for _, s := range r.Subtopologies {
		for _, topic := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
			topic.NumPartitions, topic.ReplicationFactor = r.counts[topic.Topic], cmp.Or(topic.ReplicationFactor, -1)
			if count, exists := r.existing(topic.Topic); !exists {
				create = append(create, topic)
			} else if count != topic.NumPartitions {
				return failed(IncorrectlyPartitionedTopics, "the internal topic %s has %d partitions, and the topology needs %d: reset "+
					"the application with kafka-streams-application-reset, which deletes its state",
					topic.Topic, count, topic.NumPartitions)
			}
		}
	}
	if len(create) == 0 {
		return nil
	}
	sortByKey(create, func(t wire.TopicInfo) string { return t.Topic })
	create = slices.CompactFunc(create, func(a, b wire.TopicInfo) bool { return a.Topic == b.Topic })
	failure := failed(MissingInternalTopics, "the internal topics %s do not exist yet: the broker keeps trying to create them, and "+
		"tells the cause of each failure to the member that has asked", summary(names(create)))
	failure.Create = create
	return failure
}
