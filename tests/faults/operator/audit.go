package operator

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"holdfast/tests/faults/cluster"
	"holdfast/tests/harness/rig"
)

// stepLimit is how long a reader waits without progress. There is no limit for the whole read, because a fetch
// stops at the end of a segment, and segment.ms=1 creates thousands of segments.
const stepLimit = 20 * time.Second

// replicaContents is what a consumer could read from one replica: the log start offset, and the indexes of the
// records.
type replicaContents struct {
	start   int64
	indexes map[int]bool
}

// audit reads every replica of every partition, and returns an error if an acknowledged record is missing or a
// deleted record has reappeared.
func (r *Run) audit() error {
	for _, w := range r.load.writers {
		last, offset := w.newest()
		var p cluster.Partition
		held := map[*cluster.Node]replicaContents{}
		err := r.cluster.Await(serveLimit, func(ctx context.Context) (err error) {
			clear(held)
			if p, err = r.cluster.Partition(ctx, w.TopicPartition); err != nil {
				return err
			}
			for _, id := range p.Replicas {
				if held[r.cluster.Node(id)], err = read(r.cluster.Node(id), w, 0, offset+1); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("%w: %s is not read: %w", ErrNotServing, w.TopicPartition, err)
		}
		// Update the model after reading, so that it allows for records that retention deleted during the read.
		r.load.pass(r.settings)
		for n, h := range held {
			if err := r.checkReplica(w, last, h, n.ID == p.Leader); err != nil {
				return fmt.Errorf("%s on broker %d (%s): %w", w.TopicPartition, n.ID, p, err)
			}
		}
	}
	return nil
}

// checkReplica compares a replica's contents with the acknowledged records up to the index `last`. A leader must
// also not have records below an acknowledged DeleteRecords offset.
func (r *Run) checkReplica(w *writer, last int, h replicaContents, leads bool) error {
	w.Lock()
	defer w.Unlock()
	if leads && h.start < w.trimmed {
		return fmt.Errorf("%w: it starts at offset %d, after a trim to %d", ErrTrimUndone, h.start, w.trimmed)
	}
	for index, offset := range w.offsets[:last+1] {
		switch {
		case offset == noOffset, w.writes.MayBeGone(index):
		case h.indexes[index]:
			r.outcome.Kept++
		default:
			return fmt.Errorf("%w: offset %d; the replica starts at %d, and the settings allow %+v: %+v", ErrDataLost, offset, h.start,
				r.settings.Allows(w.Topic), r.settings)
		}
	}
	return nil
}

// read fetches the offsets [from, end) from the replica on broker n. The result may include later records.
func read(n *cluster.Node, w *writer, from, end int64) (replicaContents, error) {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	stuck := time.AfterFunc(stepLimit, cancel)
	defer stuck.Stop()
	h := replicaContents{indexes: map[int]bool{}}
	replicas, err := n.Holds(ctx, w.Topic)
	if err != nil {
		return h, fmt.Errorf("broker %d: %w", n.ID, err)
	}
	for _, replica := range replicas {
		if replica.Index == int32(w.Partition) {
			h.start = replica.Start
		}
	}
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.Fetch), 12) // Version 12 is the last Fetch version that identifies topics by name.
	client, err := kgo.NewClient(append(rig.Login(n.Place.Addr), kgo.SeedBrokers(n.Place.Addr), kgo.MaxVersions(versions))...)
	if err != nil {
		return h, err
	}
	defer client.Close()
	for at := max(from, h.start); at < end; {
		records, next, err := fetch(ctx, client.SeedBrokers()[0], w, at)
		if err != nil {
			return h, fmt.Errorf("broker %d, offset %d of %d: %w", n.ID, at, end, err)
		}
		for _, record := range records {
			index, err := strconv.Atoi(string(record.Value))
			if err != nil {
				return h, fmt.Errorf("broker %d has a value at offset %d that nobody wrote: %w", n.ID, record.Offset, err)
			}
			h.indexes[index] = true
		}
		if next > at {
			stuck.Reset(stepLimit)
		}
		at = next
	}
	return h, nil
}

// fetch sends one consumer Fetch request to the given broker, which may be the leader or a follower.
func fetch(ctx context.Context, broker *kgo.Broker, w *writer, from int64) (records []*kgo.Record, next int64, err error) {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = int32(w.Partition), from, 8<<20
	request := kmsg.NewPtrFetchRequest()
	request.MaxWaitMillis, request.MinBytes = 500, 1
	request.Rack = "any" // Followers only serve consumers that specify a rack.
	request.Topics = []kmsg.FetchRequestTopic{{Topic: w.Topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	answer, err := request.RequestWith(ctx, broker)
	if err != nil {
		return nil, from, err
	}
	if len(answer.Topics) != 1 || len(answer.Topics[0].Partitions) != 1 {
		return nil, from, fmt.Errorf("an answer without the partition: %w", kerr.ErrorForCode(answer.ErrorCode))
	}
	options := kgo.ProcessFetchPartitionOpts{Offset: from, Topic: w.Topic, Partition: p.Partition}
	got, next := kgo.ProcessFetchPartition(options, &answer.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	return got.Records, next, got.Err
}
