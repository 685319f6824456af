package cluster

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/cluster/quorum"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/record"
)

// CheckReassignments replays the whole metadata log, and returns the number of completed reassignments. It returns
// an error if a partition's ISR ever shrinks, unless a broker went down in the same log entry, or a reassignment
// completed and replaced each removed replica with an in-sync replica.
func (h *MetadataHistory) CheckReassignments() (moves int, err error) {
	entries, err := h.entries()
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
				ended, err := checkISRChange(partitions[kafka.TopicIDPartition{TopicID: r.TopicID, Partition: r.Index}], r, down)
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

// checkISRChange applies a change of the replicas, the ISR or the reassignment to p, and returns an error if the
// ISR shrinks without cause. `ended` is true if the change completes a reassignment.
func checkISRChange(p *meta.PartitionRecord, c *meta.PartitionChange, down map[kafka.BrokerID]bool) (ended bool, err error) {
	if p == nil {
		return false, fmt.Errorf("the first entry of topic %s was not seen", c.TopicID)
	}
	before := slices.DeleteFunc(slices.Clone(p.ISR), func(id kafka.BrokerID) bool { return down[id] })
	if c.Fields&meta.SetReassignment != 0 {
		if len(c.Adding) == 0 { // The reassignment is over. Its adding replicas were extra, so the ISR may lose them.
			before = slices.DeleteFunc(before, func(id kafka.BrokerID) bool { return slices.Contains(p.Adding, id) })
		}
		p.Adding = c.Adding
	}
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

// MetadataHistory keeps every broker's metadata log files open, so that they stay readable after a snapshot deletes
// them. It is not safe for concurrent use.
type MetadataHistory struct{ files map[string]*os.File }

// OpenNewFiles opens the nodes' metadata log files that are not open yet.
func (h *MetadataHistory) OpenNewFiles(nodes []*Node) {
	if h.files == nil {
		h.files = map[string]*os.File{}
	}
	for _, n := range nodes {
		// Errors are ignored here, because the method `entries` reports any gap in the log.
		names, _ := filepath.Glob(filepath.Join(n.Place.DataDir, quorum.LogDirectory, "*.log"))
		for _, name := range names {
			if h.files[name] != nil {
				continue
			}
			if f, err := os.Open(name); err == nil {
				h.files[name] = f
			}
		}
	}
}

// entry is one entry of the metadata log, in the version with the highest leader epoch.
type entry struct {
	term    kafka.LeaderEpoch
	records []meta.Record
}

// entries closes the files, and returns the records of each metadata log entry in offset order.
func (h *MetadataHistory) entries() (list [][]meta.Record, err error) {
	all := map[kafka.Offset]entry{}
	for name, f := range h.files {
		b, err := io.ReadAll(f)
		if err = errors.Join(err, f.Close(), readEntries(b, all)); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	offsets := slices.Sorted(maps.Keys(all))
	for i, at := range offsets {
		if i > 0 && at != offsets[i-1]+1 {
			return nil, fmt.Errorf("the metadata entries between %d and %d were not seen", offsets[i-1], at)
		}
		list = append(list, all[at].records)
	}
	return list, nil
}

// readEntries adds the metadata entries in b to `into`. It stops without an error at a torn batch, because the
// tests kill brokers.
func readEntries(b []byte, into map[kafka.Offset]entry) error {
	for {
		h, err := record.ParseHeader(b)
		if whole := err == nil && h.Size() <= len(b) && record.Verify(b[:h.Size()]) == nil; !whole {
			return nil
		}
		err = record.Iterate(b[:h.Size()], len(b), func(r record.Record) (err error) {
			const head = 2 // An entry starts with two bytes: its version, and its type, which is 0 for an entry with records.
			x := entry{term: h.LeaderEpoch}
			if len(r.Value) > head && r.Value[1] == 0 {
				x.records, err = meta.DecodeRecords(r.Value[head:])
			}
			if x.term >= into[r.Offset].term {
				into[r.Offset] = x
			}
			return err
		})
		if err != nil {
			return err
		}
		b = b[h.Size():]
	}
}
