package risk

import (
	"fmt"
	"strconv"

	"holdfast/internal/platform/shell"
)

// Queue is a share group that reads a topic, and has no dead letter topic.
type Queue struct {
	Group   string
	GivenUp int64 // records of the topic, at least
}

// ofQueues names only the groups that have given records up: for others, failures may never come.
func ofQueues(t *Topic) (list []Finding) {
	for _, q := range t.Queues {
		if q.GivenUp == 0 {
			continue
		}
		letters := "dlq." + t.Name
		list = append(list, Finding{Level: Warning, Cause: NoDeadLetters,
			What:   "share group " + strconv.QuoteToGraphic(q.Group) + " gives up the records that fail",
			Why:    fmt.Sprintf("it has no dead letter topic, and %s given up", counted(int(q.GivenUp), "record was", "records were")),
			Advice: "the leaders' logs have their offsets; give the group a dead letter topic for the next ones",
			Commands: []string{
				shell.Holdfast("topic create", letters).With("--set", "errors.deadletterqueue.group.enable=true").String(),
				shell.Holdfast("group config set", q.Group, "errors.deadletterqueue.topic.name="+letters).String()}})
	}
	return list
}
