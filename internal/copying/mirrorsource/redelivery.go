package mirrorsource

import "holdfast/internal/protocol/kafka"

// Backlog is the number of records at or above a share group's start offset in one partition that the group has not
// finished.
type Backlog struct {
	Topic     string               `json:"topic"`
	Partition kafka.PartitionIndex `json:"partition"`
	Records   int64                `json:"records"`
}

// Redelivery says which records a share group gets in another cluster because only its start offsets move there.
// The counts are upper bounds, because they include offsets without a record.
type Redelivery struct {
	Group string `json:"group"`
	// Finished counts the records above the start offsets that the group may have finished, in the partitions
	// FinishedIn.
	Finished   int64    `json:"finished,omitzero"`
	FinishedIn []string `json:"finished_in,omitzero"`
	// Unfinished counts the records that the group has not finished. They lose their delivery counts.
	Unfinished int64 `json:"unfinished,omitzero"`
	// History counts the records in the partitions HistoryIn, in which the group has no start offset. The group
	// reads those partitions from their start.
	History   int64    `json:"history,omitzero"`
	HistoryIn []string `json:"history_in,omitzero"`
}

// IsAny reports whether the move changes anything for the group.
func (r Redelivery) IsAny() bool { return r.Finished+r.Unfinished+r.History > 0 }

// Redelivery returns what the group gets again, or for the first time, when it moves to another cluster. It covers
// the topics in `ends`, which holds the end offsets in the group's present cluster. `starts` holds the log start
// offsets.
func (g *Group) Redelivery(starts, ends Offsets) Redelivery {
	r := Redelivery{Group: g.Name}
	positions, backlogs := map[kafka.TopicPartition]kafka.Offset{}, map[kafka.TopicPartition]int64{}
	for _, c := range g.Commits {
		positions[kafka.TopicPartition{Topic: c.Topic, Partition: c.Partition}] = c.Offset
	}
	for _, b := range g.Backlogs {
		backlogs[kafka.TopicPartition{Topic: b.Topic, Partition: b.Partition}] = b.Records
	}
	for _, topic := range g.ShareTopics {
		for i, end := range ends[topic] {
			at := kafka.TopicPartition{Topic: topic, Partition: kafka.PartitionIndex(i)}
			position, hasBegun := positions[at]
			ahead := max(0, int64(end-max(position, starts.Of(topic, at.Partition))))
			unfinished := min(backlogs[at], ahead)
			switch r.Unfinished += unfinished; {
			case ahead == unfinished:
			case hasBegun:
				r.Finished, r.FinishedIn = r.Finished+ahead-unfinished, append(r.FinishedIn, at.String())
			default:
				r.History, r.HistoryIn = r.History+ahead, append(r.HistoryIn, at.String())
			}
		}
	}
	return r
}
