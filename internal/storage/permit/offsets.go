package permit

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"holdfast/internal/protocol/kafka"
)

// Offsets describes committed offsets of one consumer group and topic that are removed for one cause.
type Offsets struct {
	Group     string
	Topic     string
	TopicID   kafka.TopicID // zero if the offsets were committed without a topic id
	Cause     Cause
	Committed []Committed
}

// Committed is a consumer group's committed offset in one partition.
type Committed struct {
	Partition kafka.PartitionIndex
	Offset    kafka.Offset
}

// offsetsInLine is the maximum number of committed offsets in one line of the broker's log.
const offsetsInLine = 100

// Record writes the offsets that are being removed to the broker's log, so that an operator can commit them again.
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
