package cutover

import (
	"context"
	"maps"
	"slices"

	"holdfast/internal/copying/failback"
	"holdfast/internal/copying/mirrorcall"
	"holdfast/internal/ops"
	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
)

// FailbackWindow says how long the promoted topics of a link can fail back to the source.
type FailbackWindow struct {
	// EndsWhen lists the events that will end the failback of some topics. Ended lists the reasons for which the
	// failback of other topics has become impossible.
	EndsWhen []TopicsReason `json:"ends_when,omitzero"`
	Ended    []TopicsReason `json:"ended,omitzero"`
	// Unknown names the topics of which a partition's leader has not replied.
	Unknown []string `json:"unknown,omitzero"`
}

// TopicsReason is a text that applies to each of some topics.
type TopicsReason struct {
	Text   string   `json:"text"`
	Topics []string `json:"topics"`
}

// topicsByText collects the topics to which each text applies.
type topicsByText map[string][]string

func (all topicsByText) add(topic string, texts ...string) {
	for _, text := range texts {
		all[text] = append(all[text], topic)
	}
}

func (all topicsByText) sorted() (list []TopicsReason) {
	for _, text := range slices.Sorted(maps.Keys(all)) {
		list = append(list, TopicsReason{text, all[text]})
	}
	return list
}

// windowAtPromotion returns what will end the failback of mirrors once they are promoted.
func windowAtPromotion(topics []mirrorcall.Topic) FailbackWindow {
	deadlines := topicsByText{}
	for _, t := range topics {
		deadlines.add(t.Name, failback.Deadlines(t.Settings)...)
	}
	return FailbackWindow{EndsWhen: deadlines.sorted()}
}

// LocalLog is the state of a promoted partition's log at its leader, as far as that state decides a failback.
type LocalLog struct {
	Epoch      kafka.LeaderEpoch
	Start      kafka.Offset
	Compaction failback.Compaction
}

// LocalLogs asks the leaders of promoted topics for the state of their logs. A partition whose leader did not reply
// has the compaction state failback.Unreported.
func (l Link) LocalLogs(ctx context.Context, topics []mirrorcall.Topic) map[kafka.TopicPartition]LocalLog {
	logs := map[kafka.TopicPartition]LocalLog{}
	if len(topics) == 0 {
		return logs
	}
	endpoints, _ := ops.ListAdminEndpoints(ctx, l.Conn) // without endpoints, no leader replies
	leaders, _ := readLeaders(ctx, endpoints, namesOf(topics))
	for _, t := range topics {
		for i, epoch := range t.Failback.Epochs {
			where, log := at(t.Name, kafka.PartitionIndex(i)), LocalLog{Compaction: failback.Unreported}
			if p, told := leaders[where]; told && p.LeaderEpoch >= epoch {
				log = LocalLog{p.LeaderEpoch, p.LogStart, failback.CompactionSince(t.FirstOwn(where.Partition), p.Compacted, p.Reaped)}
			}
			logs[where] = log
		}
	}
	return logs
}

// FailbackWindow returns how long the link's promoted topics can still fail back. It reads no records, so a
// failback may be refused for other reasons too.
func (l Link) FailbackWindow(ctx context.Context, status mirrorcall.Status) FailbackWindow {
	ctx, cancel := clock.Within(ctx, l.Conn.Clock, optionalTimeout)
	defer cancel()
	topics := slices.DeleteFunc(TopicSelector{}.here(status), func(t mirrorcall.Topic) bool { return t.IsCopying() || isClosed(t) })
	return windowOf(topics, l.LocalLogs(ctx, topics))
}

func windowOf(topics []mirrorcall.Topic, logs map[kafka.TopicPartition]LocalLog) (w FailbackWindow) {
	deadlines, ended := topicsByText{}, topicsByText{}
	for _, t := range topics {
		why, isUnknown := whyEndedAtSource(t), false
		for i := 0; i < len(t.Failback.Epochs) && why == ""; i++ {
			index := kafka.PartitionIndex(i)
			log := logs[at(t.Name, index)]
			why = failback.WhyEnded(t.FirstOwn(index), log.Start, log.Compaction)
			isUnknown = isUnknown || log.Compaction == failback.Unreported
		}
		switch {
		case why != "":
			ended.add(t.Name, why)
		case isUnknown:
			w.Unknown = append(w.Unknown, t.Name)
		default:
			deadlines.add(t.Name, failback.Deadlines(t.Settings)...)
		}
	}
	w.EndsWhen, w.Ended = deadlines.sorted(), ended.sorted()
	return w
}

// whyEndedAtSource returns why the link knows that the source's topic cannot take a failback, or "". After an
// aborted failback, late records may be the failback's own, so only `mirror move-back` can judge them.
func whyEndedAtSource(t mirrorcall.Topic) string {
	hasLate := slices.ContainsFunc(t.Losses, func(x mirrorcall.Loss) bool { return x.Cause.IsAtSource() && x.State != "rewound" })
	if t.Failback.Diverged || hasLate && t.Failback.Phase == "" {
		return "the source has other records than at the promotion"
	}
	return ""
}
