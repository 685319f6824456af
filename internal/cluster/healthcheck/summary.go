package healthcheck

import (
	"fmt"
	"slices"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/protocol/kafka"
)

// sharedProblem lists the topics whose partitions have the same problem.
type sharedProblem struct {
	topics     []string
	partitions int
}

// addOfTopic adds a problem of some partitions of one topic, and notes it for Summary.
func (h *Health) addOfTopic(kind *finding.Kind, topic string, partitions []kafka.PartitionIndex, problem string) {
	if h.shared == nil {
		h.shared, h.problemOf = map[string]sharedProblem{}, map[string]string{}
	}
	message, s := partitionMessage(topic, partitions, problem), h.shared[problem]
	h.shared[problem] = sharedProblem{append(s.topics, topic), s.partitions + len(partitions)}
	h.problemOf[message] = problem
	h.Findings = append(h.Findings, kind.With(finding.Finding{Text: message, Topics: []string{topic}, Partitions: partitions}))
}

// Summary returns the messages that make the cluster unhealthy, with a single message for all topics that have the
// same problem. A dead broker therefore takes the same few lines however many topics there are.
func (h *Health) Summary() (list []string) {
	for _, line := range h.summaryLines() {
		list = append(list, line.text)
	}
	return list
}

// summaryLine is a message of Summary. The field `problem` is empty unless the message is about partitions.
type summaryLine struct{ text, problem string }

func (h *Health) summaryLines() (list []summaryLine) {
	var summarised []string
	for _, message := range h.Reasons() {
		problem := h.problemOf[message]
		switch s := h.shared[problem]; {
		case len(s.topics) < 2:
			list = append(list, summaryLine{message, problem})
		case !slices.Contains(summarised, problem):
			summarised = append(summarised, problem)
			text := fmt.Sprintf("%d partitions of %d topics (%s): %s", s.partitions, len(s.topics), ListNames(s.topics), problem)
			list = append(list, summaryLine{text, problem})
		}
	}
	return list
}
