package resend

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/ops/lag"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// Report describes what a resend would do, or what it has done.
type Report struct {
	Group           string  `json:"group"`
	DeadLetterTopic string  `json:"dead_letter_topic"`
	To              string  `json:"to,omitempty"` // To is the topic that receives all jobs instead of their original topics.
	Jobs            int64   `json:"jobs"`         // Jobs is the number of records that the run will send, or has sent.
	Topics          []Topic `json:"topics"`
	SentBefore      int64   `json:"sent_before"` // SentBefore counts the dead letters that other runs have sent.
	// Duplicates counts the dead letters that are skipped because this run sends an identical one.
	Duplicates  int64    `json:"duplicates"`
	NotPicked   int64    `json:"not_picked"` // NotPicked counts the group's dead letters that do not match the filter.
	Left        int64    `json:"left"`       // Left counts the dead letters that match the filter but cannot be sent.
	LeftLetters []Unsent `json:"left_letters"`
	// Unread lists the parts of the dead letter topic that could not be read, and that may hold more dead letters.
	// Like LeftLetters, it has at most listedMax entries.
	Unread []Unread `json:"unread"`
	// GroupsUnknown says why the lists of other groups in Topics may be incomplete.
	GroupsUnknown string `json:"groups_unknown,omitempty"`
	// StartUnknown says why it could not be checked that the group will receive the resent records.
	StartUnknown string `json:"start_unknown,omitempty"`
	// MaybeSent counts the planned jobs that may have been resent from a copy of their dead letters. MaybeSentUntil is
	// the time at which the newest of their dead letters was written.
	MaybeSent      int64           `json:"maybe_sent_before,omitempty"`
	MaybeSentUntil kafka.Timestamp `json:"maybe_sent_until,omitempty"`
	// OtherLedgersUnknown says why it could not be checked whether jobs were resent from another dead letter topic.
	OtherLedgersUnknown string `json:"other_topics_unknown,omitempty"`
	// Unchecked counts the planned jobs that may belong to aborted transactions.
	Unchecked int64 `json:"transaction_unknown,omitempty"`
	// Counts describes all dead letters of the group before the run, whether or not the filter selects them.
	Counts lag.DeadLetterCounts `json:"dead_letter_counts"`
}

// Warnings returns what the user must know about the planned jobs, and about the jobs that cannot be resent because
// their dead letters have expired.
func (r Report) Warnings() (list []string) {
	if r.Counts.ExpiredUnsent > 0 {
		list = append(list, fmt.Sprintf("%s deleted by retention or a trim without being resent. To keep dead "+
			"letters longer, raise retention.ms of their topic.",
			units.PluralAs(r.Counts.ExpiredUnsent, "dead letter was", "dead letters were")))
	}
	if r.MaybeSent > 0 {
		list = append(list, fmt.Sprintf("Whether %d of the jobs were sent before is not known: their dead letters are from another "+
			"cluster, from a backup, or from an earlier topic of the same name, or equal those that were resent from another topic. "+
			"To leave them out, add --since %s.", r.MaybeSent,
			time.UnixMilli(int64(r.MaybeSentUntil)+1).UTC().Format("2006-01-02T15:04:05.000Z")))
	}
	if r.OtherLedgersUnknown != "" {
		list = append(list, "Whether jobs were sent before from another dead letter topic is not known: "+r.OtherLedgersUnknown)
	}
	if r.Unchecked > 0 {
		list = append(list, fmt.Sprintf("Whether %d of the jobs belong to aborted transactions is not known, because their original "+
			"records cannot be read.", r.Unchecked))
	}
	return list
}

const listedMax = 1000

// Topic is a destination topic of resent records.
type Topic struct {
	Topic string `json:"topic"`
	Jobs  int64  `json:"jobs"`
	// OtherGroups are the other groups that read the topic, as far as the user may describe them.
	OtherGroups []string `json:"other_groups"`
}

// Reason is why a dead letter is not resent.
type Reason string

// The reasons for not resending a dead letter. A later run tries such a dead letter again.
const (
	NoBody    Reason = "no-body"
	TooLarge  Reason = "too-large"
	TopicGone Reason = "topic-gone"
	Mirror    Reason = "mirror"
	// WouldSkip means that the group might start after the resent record, and never receive it.
	WouldSkip Reason = "would-skip"
	Refused   Reason = "refused"
	// Compacted means that the destination topic is compacted, or may be. Uncommitted means that the job's transaction is
	// aborted, open or not known to be committed. Request.Force overrides both.
	Compacted   Reason = "compacted"
	Uncommitted Reason = "uncommitted"
	// Unconfirmed means that the write was not acknowledged, so the record may or may not be stored.
	Unconfirmed Reason = "unconfirmed"
)

// Unsent describes a dead letter that is not resent, with the reason.
type Unsent struct {
	Partition int32  `json:"partition"` // Partition is the partition of the dead letter topic.
	Offset    int64  `json:"offset"`
	Topic     string `json:"topic"` // Topic is the topic of the original record.
	Reason    Reason `json:"reason"`
	Why       string `json:"why"`
}

// Unread describes a part of the dead letter topic that could not be read.
type Unread struct {
	Partition int32  `json:"partition"`
	Why       string `json:"why"`
}

// obstacle is the reason why dead letters cannot be resent, with a message for the user.
type obstacle struct {
	reason Reason
	why    string
}

func (r *Report) countRecords(topic string, n int) {
	i, found := slices.BinarySearchFunc(r.Topics, topic, func(t Topic, name string) int { return strings.Compare(t.Topic, name) })
	if !found {
		r.Topics = slices.Insert(r.Topics, i, Topic{Topic: topic, OtherGroups: []string{}})
	}
	r.Topics[i].Jobs += int64(n)
	r.Jobs += int64(n)
}

func (r *Report) noteUnsent(o obstacle, deadLetters ...*deadLetter) {
	for _, l := range deadLetters {
		if r.Left++; len(r.LeftLetters) < listedMax {
			r.LeftLetters = append(r.LeftLetters, Unsent{l.partition, l.offset, l.origin.topic, o.reason, o.why})
		}
	}
}

func (r *Report) noteUnread(partition int32, why error) {
	if len(r.Unread) < listedMax {
		r.Unread = append(r.Unread, Unread{partition, why.Error()})
	}
}

// IsWhole reports whether the whole dead letter topic could be read, and no selected dead letter remains unsent.
func (r *Report) IsWhole() bool { return r.Left == 0 && len(r.Unread) == 0 }
