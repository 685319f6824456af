package topicpages

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"holdfast/internal/console"
	"holdfast/internal/protocol/kafka"
)

// growAction returns the button that adds partitions, if the user may do that.
func (t topic) growAction() []console.Link {
	if !t.may(kmsg.ACLOperationAlter) || kafka.IsInternalTopic(t.name) {
		return nil
	}
	return []console.Link{{Title: "Add partitions", URL: "/change/add-partitions" + t.query()}}
}

// deleteActions returns the buttons that empty and delete the topic, if the user may do that.
func (t topic) deleteActions() (list []console.Link) {
	if !t.may(kmsg.ACLOperationDelete) {
		return nil
	}
	if !kafka.IsInternalTopic(t.name) {
		list = append(list, console.Link{Title: "Empty topic", URL: "/change/empty-topic" + t.query(), Class: "danger"})
	}
	return append(list, console.Link{Title: "Delete topic", URL: "/change/delete-topic" + t.query(), Class: "danger"})
}
