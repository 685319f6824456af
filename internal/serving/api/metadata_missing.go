package api

import (
	"strings"

	"holdfast/internal/cluster/controller"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
)

// missingNotedMax limits how many missing topics of one Metadata request are recorded.
const missingNotedMax = 100

// isDeniedName reports whether the ACLs have refused a topic that the client named. The topic may or may not exist.
func (t listedTopic) isDeniedName() bool {
	return t.code == kafka.ErrTopicAuthorizationFailed && t.asked.Topic != nil
}

// isMissingFor reports whether the entry counts as a request of the user for a topic that does not exist. A request
// that the ACLs refuse counts only if the client has logged in, so that strangers cannot raise warnings.
func (l *topicListing) isMissingFor(who *sender, t listedTopic) bool {
	if !t.isDeniedName() {
		return t.isUnknownName()
	}
	name := *t.asked.Topic
	return who.writer.User != kafka.Anonymous && controller.ValidateNewTopicName(name) == nil && l.image.Served().TopicByName(name) == nil
}

// noteMissingTopics records the topics of a Metadata request that do not exist, so that health can name a client that
// keeps asking. The response is not changed. Invalid names do not count.
func (a *API) noteMissingTopics(who *sender, answer metadataAnswer, asksToCreate bool) {
	canCreate := a.settings().AutoCreateTopics
	noted := 0
	for _, t := range answer.topics.topics {
		// Monitoring tools ask for internal topics, which the brokers create on first use.
		if !answer.topics.isMissingFor(who, t) || kafka.IsInternalTopic(*t.name()) {
			continue
		}
		x := drop.MissingTopic{Writer: who.writer, Host: who.client.Host, IsDenied: t.isDeniedName()}
		x.ExpectsCreation = asksToCreate && (x.IsDenied || !canCreate)
		// Holdfast's commands, console and mirrors tell their user that a topic is missing.
		if !x.ExpectsCreation && strings.HasPrefix(who.clientID, "holdfast") {
			continue
		}
		x.Topic = *t.name()
		a.o.Signs.NoteMissingTopic(x)
		if noted++; noted == missingNotedMax {
			return
		}
	}
}
