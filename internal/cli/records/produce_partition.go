package records

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/cli/command"
	"holdfast/internal/ops"
	"holdfast/internal/ops/plan"
	"holdfast/internal/ops/produce"
)

// setPartitioner validates and stores the partitioner called `name`.
func (o *inputOptions) setPartitioner(name string) error {
	chosen, err := produce.ParsePartitioner(name)
	if chosen != produce.Java {
		o.Partitioner = chosen
	}
	return err
}

func (o inputOptions) partitioner() produce.Partitioner { return cmp.Or(o.Partitioner, produce.Java) }

// namesPartitions reports whether a flag or the input gives each record's partition, so that its key does not.
func (o inputOptions) namesPartitions() bool {
	return o.Partition >= 0 || o.KeepPartitions || command.HasVerb(o.Format, "p")
}

// checkedTopicsMax limits the topics whose keys one run samples. With %t, each record may name another topic.
const checkedTopicsMax = 100

// checkTimeout limits how long checkPartitioner delays a write.
const checkTimeout = 3 * time.Second

// checkPartitioner warns before a topic's first record with a key if the stored keys were hashed differently.
func (p *producing) checkPartitioner(ctx context.Context, r *kgo.Record) {
	topic := cmp.Or(r.Topic, p.o.input.Topic)
	if r.Key == nil || p.checked[topic] || len(p.checked) == checkedTopicsMax {
		return
	}
	p.checked[topic] = true
	if p.o.input.namesPartitions() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	// The records go through the batching producer, which reports errors and refusals for each of them.
	w, _ := plan.WriteRecord(ctx, &ops.Conn{Client: p.cl},
		plan.WriteRequest{Topic: topic, Partition: -1, Partitioner: p.o.input.partitioner(), HasKey: true})
	p.mu.Lock()
	defer p.mu.Unlock()
	if w.KeyWarning != "" && !p.stopping {
		p.app.Talk("warning: %s\nChoose the partitioner with --partitioner, or a partition with -p.", w.KeyWarning)
	}
}
