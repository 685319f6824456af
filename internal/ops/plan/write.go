package plan

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"holdfast/internal/ops"
	"holdfast/internal/ops/failure"
	"holdfast/internal/ops/produce"
	"holdfast/internal/ops/scan"
)

// WriteRequest says where a record is to be written.
type WriteRequest struct {
	Topic       string
	Partition   int32 // Partition is -1 if Partitioner chooses it.
	Partitioner produce.Partitioner
	HasKey      bool
}

// Write is the plan for writing one record. Only Apply takes the record, so that a large one need not be loaded for
// its plan.
type Write struct {
	WriteRequest
	Gaps
	ID kadm.TopicID
	// IsCompacted is true if the topic is compacted, and MayBeCompacted if its settings could not be read.
	IsCompacted, MayBeCompacted bool
	KeyWarning                  string // KeyWarning says that the stored keys do not match the partitioner.
	Refusal                     error

	conn *ops.Conn
}

// WriteRecord checks whether a record can be written, and whether it would reach the partition that has its key.
func WriteRecord(ctx context.Context, conn *ops.Conn, q WriteRequest) (Write, error) {
	topic, err := scan.OpenTopic(ctx, conn.Client, q.Topic)
	if err != nil {
		return Write{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	w := Write{WriteRequest: q, ID: topic.ID, conn: conn}
	settings := w.readSettings(ctx, conn, topic.TopicDetail)[q.Topic]
	w.IsCompacted, w.MayBeCompacted = settings.IsCompacted(), settings.Err != nil
	switch {
	case lacksOnTopic(topic.TopicDetail, kadm.OpWrite):
		w.Refusal = ops.BrokerErrorOf(kerr.TopicAuthorizationFailed, "this needs the Write permission on topic "+q.Topic)
	case int(q.Partition) >= len(topic.Partitions):
		w.Refusal = failure.Usagef("partition %d does not exist: topic %s has the partitions 0 to %d",
			q.Partition, q.Topic, len(topic.Partitions)-1)
	case w.IsCompacted && !q.HasKey:
		w.Refusal = ops.BrokerErrorOf(kerr.InvalidRecord, "topic "+q.Topic+" is compacted, so a record needs a key")
	case q.HasKey && q.Partition < 0 && (w.IsCompacted || w.MayBeCompacted):
		w.KeyWarning = q.Partitioner.Check(ctx, topic)
	}
	return w, nil
}

// Kinds returns the facts on which the plan rests.
func (w Write) Kinds() []Kind {
	return []Kind{{Basis, fmt.Sprint(w.ID, w.Partition, w.IsCompacted, w.Partitioner)}}
}

// Apply sends the key, value and headers of r once, and sets its topic, partition, timestamp and offset. Any error other
// than produce.ErrUnknownOutcome means that nothing was stored.
func (w Write) Apply(ctx context.Context, r *kgo.Record) error {
	if w.Refusal != nil {
		return w.Refusal
	}
	topic, err := scan.OpenTopic(ctx, w.conn.Client, w.Topic)
	if err != nil {
		return err
	}
	if err := checkID(topic.TopicDetail, w.ID); err != nil {
		return err
	}
	r.Topic, r.Partition, r.Timestamp = w.Topic, w.Partition, w.conn.Clock.Now()
	return produce.ProduceTo(ctx, w.conn.Client, topic, r, w.Partitioner)
}
