package api

import (
	"strings"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
)

// missingNotedMax limits how many missing topics of one Metadata request are recorded.
const missingNotedMax = 100

// noteMissingTopics records the topics that a Metadata response reports as unknown, so that health can name a client
// that keeps asking. Invalid names and topics that the client may not describe get other error codes, and do not count.
func (a *API) noteMissingTopics(who *sender, answer metadataAnswer, expectsCreation bool) {
	// Holdfast's commands, console and mirrors tell their user that a topic is missing.
	if !expectsCreation && strings.HasPrefix(who.clientID, "holdfast") {
		return
	}
	noted := 0
	for _, t := range answer.topics.topics {
		// Monitoring tools ask for internal topics, which the brokers create on first use.
		if !t.isUnknownName() || kafka.IsInternalTopic(*t.name()) {
			continue
		}
		x := drop.MissingTopic{Writer: who.writer, Host: who.client.Host, ExpectsCreation: expectsCreation}
		x.Topic = *t.name()
		a.o.Signs.NoteMissingTopic(x)
		if noted++; noted == missingNotedMax {
			return
		}
	}
}
