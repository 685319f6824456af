package node

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"holdfast/internal/platform/shell"
	"holdfast/internal/replication/broker"
)

// manyProducers says that producers take much of their memory, and in which topic most of them write.
func (n *Node) manyProducers(m broker.ProducerMemory) string {
	if !m.IsHigh() {
		return ""
	}
	image, byTopic := n.quorum.Image(), map[string]int64{}
	for _, p := range n.broker.Partitions() {
		name := p.Topic()
		if t := image.TopicByID(p.ID().TopicID); t != nil && t.Deleted != nil { // it keeps its producers for an undelete
			name = fmt.Sprintf("%s, which is deleted (`%s` frees their memory)", t.PlainName(),
				shell.Holdfast("topic purge", t.PlainName()))
		}
		byTopic[name] += p.Log().ProducerBytes()
	}
	topics := slices.Sorted(maps.Keys(byTopic))
	if len(topics) == 0 {
		return "" // the logs have been closed since
	}
	most := slices.MaxFunc(topics, func(x, y string) int { return cmp.Compare(byTopic[x], byTopic[y]) })
	effect := "above it, new producers have to wait"
	if m.IsFull() {
		effect = fmt.Sprintf("new producers wait until others have been silent for %.0f minutes", broker.ProducersKeptFor.Minutes())
	}
	return fmt.Sprintf("idempotent producers take %d %% of producer.state.max.bytes, most of all in topic %s; %s. Look for a program "+
		"that makes a new producer for each request, or raise the setting", m.Bytes*100/m.Max, most, effect)
}
