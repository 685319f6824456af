package archivesvc

import (
	"context"
	"slices"
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/archivestore"
	"holdfast/internal/platform/parallel"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	// samplesAtOnce is how many partitions of a restore point are sampled in parallel. samplesInACall is how many
	// samples a leader compares in one call.
	samplesAtOnce  = 16
	samplesInACall = 500
)

// comparison pairs a partition of a restore point with the local topics that reach its end offset. At least one of
// those topics must have the same last batch.
type comparison struct {
	listed *archive.Topic
	index  kafka.PartitionIndex
	local  []*meta.Topic

	sample  *archivecall.Sample
	readErr error
}

// differing returns the partitions whose last batch in the restore point could not be confirmed in this cluster.
// Comparing end offsets is not enough, because a diverged log can reach the same offset.
func (h localTopics) differing(ctx context.Context, a archivestore.Archive, all []*comparison) (notes []archivecall.PartitionError) {
	bounded, cancel := h.s.withTimeout(ctx, requestTimeout)
	defer cancel()
	byWorker := map[int][]*comparison{}
	for i, c := range all {
		byWorker[i%samplesAtOnce] = append(byWorker[i%samplesAtOnce], c)
	}
	parallel.Entries(byWorker, func(_ int, assigned []*comparison) {
		for _, c := range assigned {
			c.sample, c.readErr = a.LastBatch(bounded, c.listed, c.index)
		}
	})
	isSame := h.compareOnLeaders(ctx, all)
	for _, c := range all {
		if why := c.mismatch(isSame); why != nil {
			notes = append(notes, archivecall.PartitionError{Topic: c.listed.Name, Partition: c.index, Error: *why})
		}
	}
	return notes
}

func (c *comparison) mismatch(isSame map[kafka.TopicIDPartition]bool) *objects.Error {
	switch {
	case c.readErr != nil:
		return objects.Errorf(archivecall.Incomplete, "its last records may be others than here, and cannot be read: %v", c.readErr)
	case c.sample == nil: // The restore point has no records in this partition, so nothing can be lost.
		return nil
	}
	why := objects.Errorf(archivecall.Incomplete, "offset %d and perhaps earlier ones, where this cluster has other records", c.sample.To-1)
	for _, t := range c.local {
		switch same, told := isSame[kafka.TopicIDPartition{TopicID: t.ID, Partition: c.index}]; {
		case same:
			return nil
		case !told:
			why = objects.Errorf(archivecall.Retriable, "perhaps offset %d and earlier ones; no leader here has compared them",
				c.sample.To-1)
		}
	}
	return why
}

// compareOnLeaders sends the samples to the partition leaders, and returns for each partition whether its log
// matches. Partitions that no leader compared are absent from the result.
func (h localTopics) compareOnLeaders(ctx context.Context, all []*comparison) map[kafka.TopicIDPartition]bool {
	byLeader := map[kafka.BrokerID][]archivecall.Sample{}
	for _, c := range all {
		for _, t := range c.local {
			if state, exists := h.image.Partition(kafka.TopicIDPartition{TopicID: t.ID, Partition: c.index}); exists && c.sample != nil {
				sample := *c.sample
				sample.ID = idOf(state)
				byLeader[state.Leader] = append(byLeader[state.Leader], sample)
			}
		}
	}
	var mu sync.Mutex
	isSame := map[kafka.TopicIDPartition]bool{}
	parallel.Entries(byLeader, func(to kafka.BrokerID, samples []archivecall.Sample) {
		for some := range slices.Chunk(samples, samplesInACall) {
			answer := h.s.call(ctx, to, archivecall.Call{Kind: archivecall.Compare, Samples: some})
			if answer.Error != nil {
				return
			}
			mu.Lock()
			for _, x := range answer.Compared {
				isSame[x.ID] = x.IsSame
			}
			mu.Unlock()
		}
	})
	return isSame
}

// compareLocal compares the samples with the local logs. The result omits partitions that this broker does not lead
// or cannot read. It compares in parallel, because evicted records are read from the store.
func (s *Service) compareLocal(ctx context.Context, samples []archivecall.Sample) (all []archivecall.SampleResult) {
	// Answer before the caller gives up, so that one partition that waits for the store does not hide the others.
	ctx, cancel := s.withTimeout(ctx, requestTimeout*3/4)
	defer cancel()
	byWorker := map[int][]archivecall.Sample{}
	for i, x := range samples {
		byWorker[i%samplesAtOnce] = append(byWorker[i%samplesAtOnce], x)
	}
	var mu sync.Mutex
	parallel.Entries(byWorker, func(_ int, assigned []archivecall.Sample) {
		for _, x := range assigned {
			replica, _ := s.o.Broker.ByID(x.ID.TopicID, x.ID.Partition) // Cluster health reports replicas that fail to open.
			if replica == nil {
				continue
			}
			if differs, err := archivestore.Contradicts(ctx, replica, x); err == nil {
				mu.Lock()
				all = append(all, archivecall.SampleResult{ID: x.ID, IsSame: !differs})
				mu.Unlock()
			}
		}
	})
	return all
}
