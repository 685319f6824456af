package worlds_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
)

// removeReplicas reassigns the topics under load away from a broker, and then back. It assigns them back either at
// once, while the broker may still retain their files, or after the files are deleted.
func removeReplicas(w *world, b faultTarget) func() {
	streams := w.lastingStreams()
	if w.erasure != nil {
		streams = append(streams, w.erasure.streams()...)
	}
	assign := func(to []*broker) {
		for _, s := range streams {
			w.insist(fmt.Sprintf("%s has %d replicas", s.topic, len(to)), func(ctx context.Context) error { return s.assign(ctx, to) })
		}
	}
	assign(w.main.others(b.broker))
	if b.dice.IntN(2) == 0 {
		assign(w.main.brokers)
		return w.refill
	}
	return func() {
		w.setCalm(b.until)
		for _, s := range streams {
			w.insist("the files of "+s.topic+" go", func(ctx context.Context) error { return s.checkNotRetained(ctx, b.broker) })
		}
		assign(w.main.brokers)
		w.refill()
	}
}

func (s *stream) assign(ctx context.Context, to []*broker) error {
	var ids []int32
	for _, b := range to {
		ids = append(ids, int32(b.id))
	}
	var assignments kadm.AlterPartitionAssignmentsReq
	for partition := range s.partitions {
		assignments.Assign(s.topic, partition, ids)
	}
	answers, err := s.site.admin.AlterPartitionAssignments(ctx, assignments)
	return errors.Join(err, answers.Error())
}

// checkNotRetained returns an error if the broker still has the directory of a replica that is not assigned to it.
// It consults the current assignment, because a concurrent election step assigns all brokers.
func (s *stream) checkNotRetained(ctx context.Context, b *broker) error {
	t, err := s.site.describe(ctx, s.topic)
	for _, p := range t.Partitions {
		dir := path.Join(dataDir, s.at(p.Partition).String())
		if _, missing := b.Ground.Disk.Stat(dir); missing == nil && !slices.Contains(p.Replicas, int32(b.id)) {
			return fmt.Errorf("%s keeps %s", b.Host, dir)
		}
	}
	return err
}
