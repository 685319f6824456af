package permit

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Offsets are committed offsets of one group and topic that go for one cause.
type Offsets struct {
	Group     string
	Topic     string
	TopicID   kafka.TopicID // zero where they were committed without one
	Cause     Cause
	Committed []Committed
}

// Committed is how far a group had come in a partition.
type Committed struct {
	Partition kafka.PartitionIndex
	Offset    kafka.Offset
}

// offsetsInLine bounds a line of the broker's log.
const offsetsInLine = 100

// Record says in the broker's log which offsets go, so that an operator can commit them again.
func (o Offsets) Record(log *slog.Logger) {
	for some := range slices.Chunk(o.Committed, offsetsInLine) {
		pairs := make([]string, len(some))
		for i, c := range some {
			pairs[i] = fmt.Sprintf("%d:%d", c.Partition, c.Offset)
		}
		log.Info("removing committed offsets", "group", o.Group, "topic", o.Topic, "topic_id", o.TopicID,
			"offsets", strings.Join(pairs, ","), "cause", string(o.Cause))
	}
}
