package clienthistory

import (
	"cmp"
	"slices"

	"holdfast/internal/protocol/kafka"
)

// Report is what a coordinator tells those who may describe a group.
type Report struct {
	Now    kafka.Timestamp `json:"now_ms"` // Now is the coordinator's time, with which the other times can be compared.
	Events []Event         `json:"events"` // Events are the latest events, oldest first.
	// Rounds is set while members keep joining and leaving without progress, or with a poll timeout. Departures then has
	// one departure from each of the latest rounds.
	Rounds     Streak  `json:"rounds,omitzero"`
	Departures []Event `json:"departures,omitempty"`
	// Rejoins is set while the same members keep requesting rebalances.
	Rejoins Streak `json:"rejoins,omitzero"`
	// Wait is set while a classic rebalance waits for members.
	Wait Wait `json:"wait,omitzero"`
	// UnchangedMs says, by topic and partition, for at least how long each committed offset has had its value.
	UnchangedMs map[string]map[int32]int64 `json:"unchanged_ms,omitempty"`
	// Progress has more about the same offsets.
	Progress map[string]map[int32]Progress `json:"progress,omitempty"`
	Access   Access                        `json:"access,omitzero"`
	// DeletedTopics lists the deleted topics that the group has offsets in or subscribes to.
	DeletedTopics []DeletedTopic `json:"deleted_topics,omitempty"`
	// NotReady is the status that the members of a streams group get while a topic is missing or does not fit.
	NotReady string `json:"not_ready,omitempty"`
}

// DeletedTopic is a topic of a group that was deleted, and can still be undeleted.
type DeletedTopic struct {
	Topic     string          `json:"topic"`
	KeptUntil kafka.Timestamp `json:"kept_until_ms"`
	Undelete  string          `json:"undelete"` // Undelete is the command that brings the topic back.
}

// Progress says how a committed offset has moved, and when the records after it arrived.
type Progress struct {
	Offset int64 `json:"offset"`
	// IntervalMs is how long the offset had its previous value before it advanced, or 0 if it has not advanced.
	IntervalMs int64        `json:"interval_ms,omitempty"`
	Ends       []EarlierEnd `json:"ends,omitempty"` // Ends is empty until the coordinator has sampled the partition.
}

// EarlierEnd is the high watermark that a partition had some time ago.
type EarlierEnd struct {
	AgeMs int64 `json:"age_ms"`
	End   int64 `json:"end_offset"`
}

// Access is the result of testing a group's consumers against the ACLs and the quotas.
type Access struct {
	// Restrictions is about the current members. In a group without members, it is about the last consumer.
	Restrictions []Restriction `json:"restrictions,omitempty"`
	// HidesACLs and HidesQuotas are true if these were not tested, because the asker may not see them.
	HidesACLs   bool `json:"acls_hidden,omitempty"`
	HidesQuotas bool `json:"quotas_hidden,omitempty"`
}

// Restriction is a consumer that lacks Read on its group or on some of the group's topics, or that has a quota.
type Restriction struct {
	ClientID      string   `json:"client"`
	Host          string   `json:"host"`
	User          string   `json:"user"`
	IsGroupDenied bool     `json:"group_denied,omitempty"`
	DeniedTopics  []string `json:"denied_topics,omitempty"` // DeniedTopics is sorted. It may have topics that others read.
	Quotas        []Quota  `json:"quotas,omitempty"`
}

// Quota is one limit that applies to a consumer, such as its consumer_byte_rate.
type Quota struct {
	Name  string  `json:"name"`
	Limit float64 `json:"limit"`
}

// Wait describes a classic rebalance that is in progress.
type Wait struct {
	ElapsedMs   int64 `json:"elapsed_ms"`
	RemainingMs int64 `json:"remaining_ms"`
	// ForAssignment is true if all members have rejoined, and the group leader has yet to send the assignment.
	ForAssignment bool      `json:"for_assignment"`
	Count         int       `json:"count"`   // Count is the number of members that the rebalance waits for.
	Members       []Awaited `json:"members"` // Members lists the first of them.
}

// Awaited is a member that a rebalance waits for.
type Awaited struct {
	Client
	SilentMs int64 `json:"silent_ms"` // SilentMs is the time since its last heartbeat, or -1 if it has sent none.
}

// Add counts a member that the rebalance waits for.
func (w *Wait) Add(c Client, silentMs int64) {
	const listed = 20
	if w.Count++; w.Count <= listed {
		w.Members = append(w.Members, Awaited{c.clipped(), silentMs})
	}
}

// Report returns a copy of a group's history. The caller adds Wait, UnchangedMs, Progress and Access.
func (t *Groups) Report(group string, now kafka.Timestamp) Report {
	r, h := Report{Now: now, Events: []Event{}}, t.groups.get(group)
	if h == nil {
		return r
	}
	r.Events = slices.Concat(h.events, h.refusals)
	slices.SortStableFunc(r.Events, func(a, b Event) int { return cmp.Compare(a.Time, b.Time) })
	if h.rounds.hasReached(repeated, now) {
		r.Rounds, r.Departures = h.rounds, slices.Clone(h.departures)
	}
	// All members of a large group may change their subscriptions at once, which is no repetition.
	if h.rejoins.hasReached(stormRejoins, now) && h.rejoins.Last-h.rejoins.First >= minute {
		r.Rejoins = h.rejoins
	}
	return r
}
