package archiver

import (
	"context"
	"slices"
	"sync"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
	"holdfast/internal/copying/archivecall"
	"holdfast/internal/copying/catalog"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/objects"
)

const (
	// samplesAtOnce is how many partitions of a point are read at once, and samplesInACall how many a leader compares in one call.
	samplesAtOnce  = 16
	samplesInACall = 500
)

// comparison is a partition of a point, and the topics here that reach its end. One of them has to have the same last batch.
type comparison struct {
	listed *catalog.Topic
	index  kafka.PartitionIndex
	here   []*meta.Topic

	sample *archivecall.Sample
	unread error
}

// differing names the partitions whose last records are not known to be here. An offset is no proof: another history has it, too.
func (h holdings) differing(ctx context.Context, a archive.Archive, all []*comparison) (notes []archivecall.Note) {
	bounded, cancel := h.s.within(ctx, askLimit)
	defer cancel()
	lanes := map[int][]*comparison{}
	for i, c := range all {
		lanes[i%samplesAtOnce] = append(lanes[i%samplesAtOnce], c)
	}
	sideBySide(lanes, func(_ int, lane []*comparison) {
		for _, c := range lane {
			c.sample, c.unread = a.LastBatch(bounded, c.listed, c.index)
		}
	})
	isSame := h.askLeaders(ctx, all)
	for _, c := range all {
		if why := c.doubt(isSame); why != nil {
			notes = append(notes, archivecall.Note{Topic: c.listed.Name, Partition: c.index, Error: *why})
		}
	}
	return notes
}

func (c *comparison) doubt(isSame map[kafka.TopicIDPartition]bool) *objects.Error {
	switch {
	case c.unread != nil:
		return objects.Errorf(archivecall.Incomplete, "its last records may be others than here, and cannot be read: %v", c.unread)
	case c.sample == nil: // all of it was read, and it has no record to lose
		return nil
	}
	why := objects.Errorf(archivecall.Incomplete, "offset %d and perhaps earlier ones, where this cluster has other records", c.sample.To-1)
	for _, t := range c.here {
		switch same, told := isSame[kafka.TopicIDPartition{TopicID: t.ID, Partition: c.index}]; {
		case same:
			return nil
		case !told:
			why = objects.Errorf(archivecall.Waits, "perhaps offset %d and earlier ones; no leader here has compared them", c.sample.To-1)
		}
	}
	return why
}

// askLeaders leaves out the partitions that nobody has compared.
func (h holdings) askLeaders(ctx context.Context, all []*comparison) map[kafka.TopicIDPartition]bool {
	byLeader := map[kafka.BrokerID][]archivecall.Sample{}
	for _, c := range all {
		for _, t := range c.here {
			if state, exists := h.image.Partition(kafka.TopicIDPartition{TopicID: t.ID, Partition: c.index}); exists && c.sample != nil {
				sample := *c.sample
				sample.ID = idOf(state)
				byLeader[state.Leader] = append(byLeader[state.Leader], sample)
			}
		}
	}
	var mu sync.Mutex
	isSame := map[kafka.TopicIDPartition]bool{}
	sideBySide(byLeader, func(to kafka.BrokerID, samples []archivecall.Sample) {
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

// compareHere leaves out what this broker does not lead, or cannot read.
func (s *Service) compareHere(samples []archivecall.Sample) (all []archivecall.Compared) {
	for _, x := range samples {
		replica, _ := s.o.Broker.ByID(x.ID.TopicID, x.ID.Partition) // health names one that does not open
		if replica == nil {
			continue
		}
		if differs, err := archive.Contradicts(replica, x); err == nil {
			all = append(all, archivecall.Compared{ID: x.ID, IsSame: !differs})
		}
	}
	return all
}
