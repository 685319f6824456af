package auditevents

import (
	"fmt"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/audit"
)

func changedArchive(command controller.Command, reply *controller.Reply, add func(audit.Kind, string, string, string, kafka.ErrorCode)) {
	switch c := command.(type) {
	case controller.TakeArchive:
		add(audit.Cluster, "claim", "archive "+c.Archive, fmt.Sprint("generation=", c.Generation), kafka.ErrNone)
	case controller.BeginRestore:
		for i, t := range c.Topics {
			if !c.ValidateOnly {
				detail := fmt.Sprintf("restored from point %s of archive %s", c.Origin.Point, c.Origin.Archive)
				add(audit.Topics, "create", t.Name, detail, topicResult(reply, i).Code)
			}
		}
	case controller.ThrottleRestore:
		add(audit.Cluster, "alter", fmt.Sprint("restore ", c.Number), fmt.Sprint("throttle=", c.Throttle), kafka.ErrNone)
	case controller.SkipDamage:
		add(audit.Cluster, "alter", fmt.Sprint("restore ", c.Number), "skip_damage=true", kafka.ErrNone)
	case controller.EndRestore:
		add(audit.Cluster, "promote", fmt.Sprint("restore ", c.Number), fmt.Sprint("force=", c.Force), kafka.ErrNone)
	}
}
