package repair

import (
	"fmt"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/log"
)

// tierOf returns what the store has of a partition. While the store has a damaged object of the partition, or a
// replacement that is not read back yet, the result relies on no stored record: the local log may have the only intact copy.
func tierOf(image *meta.Image, id kafka.TopicIDPartition) log.Tier {
	t := image.Tier(id)
	switch {
	case t == nil:
		return log.Tier{}
	case t.Unread || len(image.DamagedObjectsOf(id)) > 0:
		return log.Tier{Exists: true}
	}
	return log.Tier{Exists: true, Below: t.Evictable}
}

// describe returns the text that tells an operator which offsets are lost.
func (g *lossRecorder) describe(lost log.Losses) string {
	start, rest := g.tier.StartAfter(lost), g.tier.Lacks(lost)
	if start == 0 {
		return lost.String()
	}
	text := "no offsets"
	if len(rest) > 0 {
		text = rest.String()
	}
	return fmt.Sprintf("%s (the offsets below %d are read from the store instead of this broker's damaged log)", text, start)
}
