package compat

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type offsets = map[string]map[int32]kgo.EpochOffset

// pendingOffsets holds the offsets that the consumer has reached but not yet committed.
type pendingOffsets struct {
	mu      sync.Mutex
	pending offsets
}

func (p *pendingOffsets) set(topic string, partition int32, at kgo.EpochOffset) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pending == nil {
		p.pending = offsets{}
	}
	if p.pending[topic] == nil {
		p.pending[topic] = map[int32]kgo.EpochOffset{}
	}
	p.pending[topic][partition] = at
}

// advance moves the pending offsets past records that have been written to stdout.
func (p *pendingOffsets) advance(records []*kgo.Record) {
	for _, r := range records {
		p.set(r.Topic, r.Partition, kgo.EpochOffset{Epoch: r.LeaderEpoch, Offset: r.Offset + 1})
	}
}

// forget drops the pending offsets of revoked or lost partitions, so that the new owner's commits are not
// overwritten.
func (p *pendingOffsets) forget(_ context.Context, _ *kgo.Client, gone map[string][]int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for topic, partitions := range gone {
		for _, partition := range partitions {
			delete(p.pending[topic], partition)
		}
		if len(p.pending[topic]) == 0 {
			delete(p.pending, topic)
		}
	}
}

func (p *pendingOffsets) take() offsets {
	p.mu.Lock()
	defer p.mu.Unlock()
	taken := p.pending
	p.pending = nil
	return taken
}

// commit commits the pending offsets. A signal does not cancel it, so that records already printed are not
// delivered again.
func (p *pendingOffsets) commit(ctx context.Context, cl *kgo.Client) (failed error) {
	taken := p.take()
	if len(taken) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
	defer cancel()
	cl.CommitOffsetsSync(ctx, taken, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, answer *kmsg.OffsetCommitResponse, err error) {
		if failed = err; err != nil {
			return
		}
		for _, t := range answer.Topics {
			for _, partition := range t.Partitions {
				if partition.ErrorCode != 0 {
					failed = kerr.ErrorForCode(partition.ErrorCode)
				}
			}
		}
	})
	return failed
}

var errNoOffset = errors.New("the group has no offset, and auto.offset.reset is none")

// resolveStartOffsets applies auto.offset.reset to each assigned partition without a committed offset. As in Java,
// the resulting offset is committed even if no record arrives, so that the next run sees what was written in
// between.
func (c *consumerRun) resolveStartOffsets(ctx context.Context, assigned map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset,
	error) {
	<-c.clientReady
	adm := kadm.NewClient(c.client)
	list := adm.ListEndOffsets
	switch {
	case c.plan.reset == "earliest":
		list = adm.ListStartOffsets
	case c.plan.committed:
		list = adm.ListCommittedOffsets
	}
	for topic, partitions := range assigned {
		var listed kadm.ListedOffsets
		for partition, at := range partitions {
			if at.EpochOffset().Offset >= 0 {
				continue
			}
			if c.plan.reset == "none" {
				return nil, fmt.Errorf("%s-%d: %w", topic, partition, errNoOffset)
			}
			if listed == nil {
				// The error is ignored: partitions missing from the result are left to the client, which waits for
				// their leaders.
				listed, _ = list(ctx, topic)
			}
			if first, ok := listed.Lookup(topic, partition); ok && first.Err == nil && first.Offset >= 0 {
				partitions[partition] = kgo.NewOffset().At(first.Offset)
				c.pending.set(topic, partition, kgo.EpochOffset{Epoch: -1, Offset: first.Offset})
			}
		}
	}
	return assigned, nil
}
