package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// JudgeMoves goes through the metadata log of a founder that has been killed, and counts the moves that have ended. It is an
// error that a partition ever has fewer in-sync replicas than just before, unless a broker has gone down in that very entry or
// a move has ended with all of its target in sync.
func JudgeMoves(dataDir string) (moves int, err error) {
	entries, err := metadataEntries(dataDir)
	if err != nil {
		return 0, err
	}
	partitions, down := map[kafka.TopicIDPartition]*meta.PartitionRecord{}, map[kafka.BrokerID]bool{}
	for _, records := range entries {
		clear(down)
		for _, r := range records {
			if b, is := r.(*meta.Broker); is && !b.IsLive() {
				down[b.ID] = true
			}
		}
		for _, r := range records {
			switch r := r.(type) {
			case *meta.PartitionRecord:
				partitions[kafka.TopicIDPartition{TopicID: r.TopicID, Partition: r.Index}] = r
			case *meta.PartitionChange:
				ended, err := judgeChange(partitions[kafka.TopicIDPartition{TopicID: r.TopicID, Partition: r.Index}], r, down)
				if err != nil {
					return moves, err
				}
				if ended {
					moves++
				}
			}
		}
	}
	return moves, nil
}

// judgeChange applies a change to p, as far as it matters here.
func judgeChange(p *meta.PartitionRecord, c *meta.PartitionChange, down map[kafka.BrokerID]bool) (ended bool, err error) {
	before := slices.DeleteFunc(slices.Clone(p.ISR), func(id kafka.BrokerID) bool { return down[id] })
	if c.Fields&meta.SetISR != 0 {
		p.ISR = c.ISR
	}
	if c.Fields&meta.SetReplicas != 0 {
		ended = len(c.Replicas) < len(p.Replicas)
		p.Replicas = c.Replicas
	}
	if len(p.ISR) < min(len(before), p.TargetReplicas) || len(p.Replicas) < p.TargetReplicas {
		return false, fmt.Errorf("partition %d of topic %s went from the ISR %v to %v, with the replicas %v, though no broker went down",
			p.Index, p.TopicID, before, p.ISR, p.Replicas)
	}
	return ended, nil
}

// metadataEntries are the records of each entry that has any.
func metadataEntries(dataDir string) (entries [][]meta.Record, err error) {
	files, err := filepath.Glob(filepath.Join(dataDir, quorum.LogDirectory, "*.log"))
	if err != nil {
		return nil, err
	}
	take := func(r record.Record) error {
		const head = 2 // the version of the entry, and 0 for one with records
		if len(r.Value) <= head || r.Value[1] != 0 {
			return nil
		}
		records, err := meta.DecodeRecords(r.Value[head:])
		entries = append(entries, records)
		return err
	}
	for _, name := range files {
		b, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		for h, torn := record.ParseHeader(b); torn == nil && h.Size() <= len(b); h, torn = record.ParseHeader(b) {
			if err := record.Iterate(b[:h.Size()], len(b), take); err != nil {
				return nil, fmt.Errorf("%s at offset %d: %w", name, h.BaseOffset, err)
			}
			b = b[h.Size():]
		}
	}
	return entries, nil
}
