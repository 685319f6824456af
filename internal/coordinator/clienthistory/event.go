package clienthistory

import (
	"cmp"
	"strings"

	"holdfast/internal/platform/shell"
	"holdfast/internal/protocol/kafka"
)

// Kind says what happened in a group. The values appear in JSON, in the log and in metric labels.
type Kind string

// These are the kinds of events. The map `phrases` says what each means.
const (
	Joined           Kind = "joined"
	Rejoined         Kind = "rejoined"
	Resubscribed     Kind = "resubscribed"
	Left             Kind = "left"
	SessionTimeout   Kind = "session-timeout"
	RebalanceTimeout Kind = "rebalance-timeout"
	Removed          Kind = "removed"
	Replaced         Kind = "replaced"
	Fenced           Kind = "fenced"
	Refused          Kind = "refused"
	ByCoordinator    Kind = "coordinator"
)

// RebalanceKinds lists the kinds of events that can start a rebalance.
var RebalanceKinds = []Kind{Joined, Rejoined, Resubscribed, Left, SessionTimeout, RebalanceTimeout, Removed, Replaced, ByCoordinator}

var phrases = map[Kind]string{
	Joined:           "joined",
	Rejoined:         "asked for a rebalance",
	Resubscribed:     "changed its subscription",
	Left:             "left",
	SessionTimeout:   "stopped sending heartbeats, and its session expired",
	RebalanceTimeout: "was removed for not completing a rebalance within its max.poll.interval.ms",
	Removed:          "was removed",
	Replaced:         "was replaced by a process with the same group.instance.id",
	Fenced:           "was fenced, because another process has its group.instance.id",
	Refused:          "was refused",
	ByCoordinator:    "started a rebalance",
}

// Phrase returns the predicate of a sentence about an event's member, such as "joined".
func (k Kind) Phrase() string { return cmp.Or(phrases[k], shell.Visible(string(k))) }

// Client identifies a group member or a producer.
type Client struct {
	Member   string `json:"member,omitempty"`
	Instance string `json:"instance,omitempty"`
	ClientID string `json:"client,omitempty"`
	Host     string `json:"host,omitempty"`
}

// Label returns the client id and the host in a form that is safe to print.
func (c Client) Label() string {
	return shell.Visible(cmp.Or(c.ClientID, c.Member, "a client without an id") + " at " +
		cmp.Or(strings.TrimPrefix(c.Host, "/"), "an unknown host"))
}

func (c Client) clipped() Client {
	return Client{Member: Clip(c.Member), Instance: Clip(c.Instance), ClientID: Clip(c.ClientID), Host: Clip(c.Host)}
}

func (c Client) textBytes() int {
	return len(c.Member) + len(c.Instance) + len(c.ClientID) + len(c.Host)
}

// Event is a change of a group's members, another reason for a rebalance, or a refused request.
type Event struct {
	Time kafka.Timestamp `json:"time_ms"`
	Kind Kind            `json:"event"`
	Client
	// StartsRebalance is false if the event needed no rebalance, or if a classic rebalance was already in progress.
	StartsRebalance bool   `json:"starts_rebalance"`
	ClientReason    string `json:"client_reason,omitempty"` // ClientReason is untrusted text from the client (KIP-800).
	Detail          string `json:"detail,omitempty"`        // Detail is the coordinator's explanation. It may quote clients.
	Other           Client `json:"other,omitzero"`          // Other is the member that has the same instance id.

	// These fields are set for a refusal. Request is empty for a join. Repeats counts the earlier, equal refusals that
	// this event replaces, and Since is the time of the first. HasEnded is true once such a request has been accepted.
	Request  RequestKind     `json:"request,omitempty"`
	Code     kafka.ErrorCode `json:"error_code,omitempty"`
	Repeats  int             `json:"repeats,omitempty"`
	Since    kafka.Timestamp `json:"since_ms,omitempty"`
	HasEnded bool            `json:"ended,omitempty"`

	// These fields describe the member's time in the group. JoinedAt is 0 if it joined at an earlier coordinator.
	JoinedAt  kafka.Timestamp `json:"joined_ms,omitempty"`
	MaxPollMs int32           `json:"max_poll_interval_ms,omitempty"`
	SessionMs int32           `json:"session_timeout_ms,omitempty"`
	IsLast    bool            `json:"-"` // IsLast is true if the group has no other member.
	// HasProgressed says whether a member that joined or departed has advanced a committed offset. It is nil if unknown.
	HasProgressed *bool `json:"progressed,omitempty"`
}

// IsDeparture reports whether the member has gone because of something that its own application did.
func (e Event) IsDeparture() bool {
	return e.Kind == Left || e.Kind == SessionTimeout || e.Kind == RebalanceTimeout || e.Kind == Replaced
}

// IsPollTimeout reports whether the member is known to have exceeded its max.poll.interval.ms.
func (e Event) IsPollTimeout() bool {
	return e.Kind == RebalanceTimeout ||
		e.Kind == Left && (strings.Contains(e.ClientReason, "poll timeout") || strings.Contains(e.ClientReason, "max.poll.interval"))
}

func (e Event) isProgress() bool { return e.HasProgressed != nil && *e.HasProgressed }

// lastHeard returns when a departed member was last known to run.
func (e Event) lastHeard() kafka.Timestamp {
	if e.Kind == SessionTimeout {
		return e.Time - kafka.Timestamp(e.SessionMs)
	}
	return e.Time
}

func (e Event) textBytes() int {
	return e.Client.textBytes() + e.Other.textBytes() + len(e.ClientReason) + len(e.Detail)
}

// maxText is the length at which the Java client cuts its reasons.
const maxText = 255

// Clip returns a valid UTF-8 copy of a client's text with at most 255 bytes. The copy keeps no request in memory.
func Clip(text string) string {
	if len(text) > maxText {
		text = text[:maxText-len("...")] + "..."
	}
	return strings.Clone(strings.ToValidUTF8(text, "?"))
}

// AssignorMismatch returns the Detail for a member that shares no assignor with its group.
func AssignorMismatch(offered, accepted []string) string {
	list := func(names []string) string {
		text := cmp.Or(strings.Join(names, ", "), "none")
		if limit := maxText / 3; len(text) > limit { // leave room for the other list
			return text[:limit] + "..."
		}
		return text
	}
	return "its assignors are [" + list(offered) + "], and the group accepts [" + list(accepted) + "]"
}
