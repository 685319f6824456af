package api

import (
	"log/slog"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
)

// logWeakDurability logs the controller's warnings about topics with weak durability settings, one line per topic.
// Most clients do not display these warnings, and automatic topic creation has no response that could carry them.
func logWeakDurability(log *slog.Logger, command controller.Command, reply *controller.Reply) {
	topics := func(message string, validateOnly bool) {
		for _, t := range reply.Topics {
			if t.Warning != "" && !validateOnly {
				log.Warn(message, "topic", t.Name, "warning", t.Warning)
			}
		}
	}
	switch c := command.(type) {
	case controller.CreateTopics:
		topics("topic created with weak durability settings", c.ValidateOnly)
	case controller.CreatePartitions:
		topics("partitions added with weak durability settings", c.ValidateOnly)
	case controller.UndeleteTopic:
		topics("topic undeleted with weak durability settings", c.ValidateOnly)
	case controller.AlterReassignments:
		said := map[string]bool{}
		for _, p := range reply.Partitions {
			if p.Code == kafka.ErrNone && p.Message != "" && !said[p.Topic] {
				said[p.Topic] = true
				log.Warn("partitions reassigned with weak durability settings", "topic", p.Topic, "warning", p.Message)
			}
		}
	}
}
