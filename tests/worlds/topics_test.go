package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"holdfast/internal/ops"
)

// smallSegments is a segment.bytes value with which a segment rolls every few seconds.
const smallSegments = "4000"

func beginWrites(w *world) func() {
	w.main.createTopic(probes, replicasEach)
	s := w.lasting("orders", 2, "segment.bytes", oneOf(w.dice("segments"), smallSegments, "1000000"))
	s.load()
	s.follow()
	return func() {
		if len(s.judge()) > 0 {
			w.meet("writes")
		}
	}
}

// judgeRemovals returns the final check of a feature that deletes records. The feature counts as exercised if any
// record is gone.
func (s *stream) judgeRemovals(name string) func() {
	return func() {
		if len(s.judge()) < len(s.acknowledgedBefore(time.Now())) {
			s.w.meet(name)
		}
	}
}

func beginRetention(w *world) func() {
	keeps := between(w.dice("retention"), 3*time.Second, 10*time.Second)
	s := w.lasting("expiring", 1, "segment.bytes", smallSegments, "retention.ms", fmt.Sprint(keeps.Milliseconds()))
	s.mayLack = func(e *entry, at time.Time) bool { return at.Sub(e.sent) >= keeps }
	s.load()
	return s.judgeRemovals("retention")
}

func beginCompaction(w *world) func() {
	s := w.lasting("table", 1, append(compacted, "delete.retention.ms", "3000")...)
	s.expectCompaction()
	s.load()
	return s.judgeRemovals("compaction")
}

var compacted = []string{"segment.bytes", smallSegments, "cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0.01"}

// expectCompaction gives the records keys, and allows a record to be missing if it is a tombstone or its key was
// written again.
func (s *stream) expectCompaction() {
	s.keys = 25
	s.mayLack = func(e *entry, at time.Time) bool {
		later := s.entries[slices.Index(s.entries, e)+1:]
		return e.tombstone || slices.ContainsFunc(later, func(l *entry) bool { return l.key == e.key && !l.sent.After(at) })
	}
}

func beginElections(w *world) func() {
	w.repeat("elections", 5*time.Second, func(dice *rand.Rand) {
		s, leader := oneOf(dice, w.lastingStreams()...), oneOf(dice, w.main.brokers...)
		w.main.operate(fmt.Sprintf("have %s lead %s", leader.Host, s.topic), dice, func(ctx context.Context, c *ops.Conn) error {
			return s.elect(ctx, kadm.NewClient(c.Client), leader)
		})
		w.meet("elections")
	})
	return nothing
}

// lastingStreams returns the streams whose topics are never deleted. It is safe to call while features are still
// starting.
func (w *world) lastingStreams() []*stream {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.streams)
}

// leadOrder returns the replicas with which a partition gets another preferred leader. If every broker can have a
// replica, that is `leader`. Otherwise the replicas stay where they are, and the id of `leader` selects one of them.
func (s *stream) leadOrder(ctx context.Context, partition int32, leader *broker) ([]int32, error) {
	if s.w.plan.shape.layout == threeBrokers {
		order := []int32{int32(leader.id)}
		for _, b := range s.site.others(leader) {
			order = append(order, int32(b.id))
		}
		return order, nil
	}
	t, err := s.site.describe(ctx, s.topic)
	if err != nil || len(t.Partitions[partition].Replicas) != replicasEach {
		return nil, errors.Join(errors.New("it is being reassigned, or is not known"), err)
	}
	sorted, first := slices.Sorted(slices.Values(t.Partitions[partition].Replicas)), int(leader.id)%replicasEach
	return slices.Concat(sorted[first:], sorted[:first]), nil
}

// elect gives all partitions the preferred replica that leadOrder names, and elects it as leader.
func (s *stream) elect(ctx context.Context, admin *kadm.Client, leader *broker) error {
	var assignments kadm.AlterPartitionAssignmentsReq
	for partition := range s.partitions {
		order, err := s.leadOrder(ctx, partition, leader)
		if err != nil {
			return err
		}
		assignments.Assign(s.topic, partition, order)
	}
	assigned, err := admin.AlterPartitionAssignments(ctx, assignments)
	if err := errors.Join(err, assigned.Error()); err != nil {
		return err
	}
	return s.electPreferred(ctx, admin)
}

// electPreferred makes the first replica of each partition its leader.
func (s *stream) electPreferred(ctx context.Context, admin *kadm.Client) error {
	var all kadm.TopicsSet
	for partition := range s.partitions {
		all.Add(s.topic, partition)
	}
	elected, err := admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, all)
	for _, result := range elected[s.topic] {
		if !errors.Is(result.Err, kerr.ElectionNotNeeded) {
			err = errors.Join(err, result.Err)
		}
	}
	return err
}

// handLeadershipsTo makes broker b the leader, so that the final checks read its replicas, which were mostly
// followers.
func (w *world) handLeadershipsTo(b *broker) {
	for _, s := range w.streams {
		w.insist(fmt.Sprintf("%s leads %s", b.Host, s.topic), func(ctx context.Context) error { return s.elect(ctx, w.main.admin, b) })
	}
	w.main.awaitInSync()
}

func beginUndeletion(w *world) func() {
	s := w.main.newStream("undeleted", 2)
	w.repeat("undeletion", 5*time.Second, func(dice *rand.Rand) {
		s.writeRecords(5, dice)
		w.main.deleteTopic(s.topic, keeping, dice)
		w.rest(between(dice, 0, 4*time.Second))
		s.undelete(dice)
		w.meet("undeletion")
	})
	return func() { s.judge() }
}

func (s *stream) undelete(dice *rand.Rand) {
	var id string
	s.site.run("list the deleted topics", dice, func(ctx context.Context, c *ops.Conn) error {
		deleted, err := ops.Deletions(ctx, c)
		for _, t := range deleted.Topics {
			if t.Topic == s.topic {
				id = t.ID
				return nil
			}
		}
		return errors.Join(fmt.Errorf("%s is not among them", s.topic), err)
	})
	s.site.operate("undelete "+s.topic, dice, func(ctx context.Context, c *ops.Conn) error {
		answer, err := ops.Undeletion{ID: id, Name: s.topic}.Send(ctx, c)
		if err != nil || answer.ErrorCode == 0 {
			return err
		}
		if _, err := s.site.describe(ctx, s.topic); err == nil { // An earlier run of the command has undeleted the topic.
			return nil
		}
		return kerr.ErrorForCode(answer.ErrorCode)
	})
}
