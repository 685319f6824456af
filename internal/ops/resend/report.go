package resend

import (
	"slices"
	"strings"
)

// Report is what a run would do, or has done.
type Report struct {
	Group           string  `json:"group"`
	DeadLetterTopic string  `json:"dead_letter_topic"`
	Jobs            int64   `json:"jobs"` // that it sends, or has sent
	Topics          []Topic `json:"topics"`
	SentBefore      int64   `json:"sent_before"` // by other runs
	Duplicates      int64   `json:"duplicates"`  // letters whose twin is among Jobs
	NotPicked       int64   `json:"not_picked"`  // the group's letters that the filter leaves out
	Left            int64   `json:"left"`        // letters that are picked, and not sent
	LeftLetters     []Left  `json:"left_letters"`
	// Unread is what could not be looked at, and may have letters. Like LeftLetters, it has the first namedMax.
	Unread []Unread `json:"unread"`
	// GroupsUnknown is why Topics may lack groups.
	GroupsUnknown string `json:"groups_unknown,omitempty"`
	// StartUnknown is why nobody has checked that the group will get the jobs.
	StartUnknown string `json:"start_unknown,omitempty"`
}

const namedMax = 1000

// Topic is one that gets jobs.
type Topic struct {
	Topic       string   `json:"topic"`
	Jobs        int64    `json:"jobs"`
	OtherGroups []string `json:"other_groups"` // that read it, and that the user may see
}

// Reason is why a letter is left.
type Reason string

// The reasons. A later run tries each such letter again.
const (
	NoBody      Reason = "no-body"
	TooLarge    Reason = "too-large"
	TopicGone   Reason = "topic-gone"
	Mirror      Reason = "mirror"
	WouldSkip   Reason = "would-skip" // the group would begin behind its job
	Refused     Reason = "refused"
	Unconfirmed Reason = "unconfirmed" // its job may be stored
)

// Left is a letter that is not sent.
type Left struct {
	Partition int32  `json:"partition"` // of the dead letter topic
	Offset    int64  `json:"offset"`
	Topic     string `json:"topic"` // of its job
	Reason    Reason `json:"reason"`
	Why       string `json:"why"`
}

// Unread is a part of the dead letter topic.
type Unread struct {
	Partition int32  `json:"partition"`
	Why       string `json:"why"`
}

// obstacle is why letters cannot go.
type obstacle struct {
	reason Reason
	why    string
}

func (r *Report) countJobs(topic string, n int) {
	i, found := slices.BinarySearchFunc(r.Topics, topic, func(t Topic, name string) int { return strings.Compare(t.Topic, name) })
	if !found {
		r.Topics = slices.Insert(r.Topics, i, Topic{Topic: topic, OtherGroups: []string{}})
	}
	r.Topics[i].Jobs += int64(n)
	r.Jobs += int64(n)
}

func (r *Report) leave(o obstacle, letters ...*letter) {
	for _, l := range letters {
		if r.Left++; len(r.LeftLetters) < namedMax {
			r.LeftLetters = append(r.LeftLetters, Left{l.partition, l.offset, l.home.topic, o.reason, o.why})
		}
	}
}

func (r *Report) noteUnread(partition int32, why error) {
	if len(r.Unread) < namedMax {
		r.Unread = append(r.Unread, Unread{partition, why.Error()})
	}
}

// IsWhole reports whether every letter was looked at, and none that was picked is left.
func (r *Report) IsWhole() bool { return r.Left == 0 && len(r.Unread) == 0 }
