package node

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/platform/shell"
	"holdfast/internal/replication/broker"
)

// producerMemoryWarning returns a warning if producer state is close to producer.state.max.bytes, and "" otherwise.
// The warning names the topic with the most producer state.
func (n *Node) producerMemoryWarning(m broker.ProducerMemory) string {
	if !m.IsHigh() {
		return ""
	}
	image, byTopic := n.quorum.Image(), map[string]int64{}
	for _, p := range n.broker.Partitions() {
		name := p.Topic()
		// A deleted topic keeps its producer state in case it is undeleted.
		if t := image.TopicByID(p.ID().TopicID); t != nil && t.Deleted != nil {
			name = fmt.Sprintf("%s, which is deleted (`%s` frees their memory)", t.PlainName(),
				shell.Holdfast("topic purge", t.PlainName()))
		}
		byTopic[name] += p.Log().ProducerBytes()
	}
	topics := slices.Sorted(maps.Keys(byTopic))
	if len(topics) == 0 {
		return "" // The logs have been closed in the meantime.
	}
	most := slices.MaxFunc(topics, func(x, y string) int { return cmp.Compare(byTopic[x], byTopic[y]) })
	effect := "above it, new producers have to wait"
	if m.IsFull() {
		effect = fmt.Sprintf("new producers wait until others have been silent for %.0f minutes", broker.ProducersKeptFor.Minutes())
	}
	return fmt.Sprintf("idempotent producers take %d %% of producer.state.max.bytes, most of all in topic %s; %s. Raise the setting, "+
		"or create fewer producers", m.Bytes*100/m.Max, most, effect)
}
