package account

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/ops/display"
	"holdfast/internal/serving/drop"
)

// Account counts a topic's records at each stage, in the order in which records pass through the stages.
type Account struct {
	Topic  string  `json:"topic"`
	Stages []Stage `json:"stages"`
}

// IsAnswered reports whether every request for the report received a response.
func (a Account) IsAnswered() bool {
	return !slices.ContainsFunc(a.Stages, func(s Stage) bool { return len(s.Unknown) > 0 })
}

// Kind identifies the type of a Stage.
type Kind string

// These are the kinds of stages in a report.
const (
	Producers     Kind = "producers"
	AnyTopic      Kind = "producers-any-topic"
	Unauthorized  Kind = "producers-unauthorized"
	Transactions  Kind = "producers-in-transactions"
	Log           Kind = "log"
	Backup        Kind = "backup"
	Standby       Kind = "standby"
	Mirror        Kind = "mirror" // The topic itself is a mirror of another cluster's topic.
	ConsumerGroup Kind = "group"
	ShareGroup    Kind = "share-group"
	Groups        Kind = "groups" // Holds notes about the list of groups as a whole.
)

var titles = map[Kind]string{
	Producers:     "Producer errors",
	AnyTopic:      "Producer errors that may be of this topic",
	Unauthorized:  "Producer errors of users who may not write here",
	Transactions:  "Producer errors in transactions",
	Log:           "Acknowledged",
	Backup:        "In the backup",
	Standby:       "At the standby",
	Mirror:        "Copied here by link",
	ConsumerGroup: "Group",
	ShareGroup:    "Share group",
	Groups:        "Groups",
}

// Stage is one step in the path of a topic's records, such as the producers, the log, the backup or one consumer
// group. Its notes are sanitized for printing.
type Stage struct {
	Kind    Kind     `json:"stage"`
	Name    string   `json:"name,omitzero"` // The name of the group, mirror link or restore point.
	Figures []Figure `json:"figures,omitempty"`
	Notes   []string `json:"notes,omitempty"`
	// Unknown describes the information that could not be obtained.
	Unknown []string `json:"unknown,omitempty"`
	// Caveat is the one of Notes that holds for every topic, if any.
	Caveat string `json:"-"`
}

// Title returns the heading of the stage, sanitized for printing.
func (s Stage) Title() string {
	if s.IsGroup() || s.Kind == Mirror {
		return titles[s.Kind] + " " + display.Clean(s.Name)
	}
	return titles[s.Kind]
}

// IsGroup reports whether the stage describes one consumer group or share group.
func (s Stage) IsGroup() bool { return s.Kind == ConsumerGroup || s.Kind == ShareGroup }

func (s *Stage) add(outcome Outcome, n sum, unit Unit, restsOn string) {
	f := Figure{Outcome: outcome, Count: &n.known, Unit: unit, RestsOn: restsOn}
	switch {
	case n.isPartial && (n.known == 0 || n.mayBeLess):
		f.Count = nil
	case n.isPartial:
		f.Bound = AtLeast
	case n.mayBeLess && n.known > 0:
		f.Bound = AtMost
	}
	s.Figures = append(s.Figures, f)
}

func (s *Stage) addIfAny(outcome Outcome, n sum, unit Unit, restsOn string) {
	if n.known > 0 {
		s.add(outcome, n, unit, restsOn)
	}
}

func (s *Stage) note(format string, args ...any) { s.Notes = withLine(s.Notes, format, args...) }

func (s *Stage) noteCaveat(text string) {
	s.Caveat = text
	s.note("%s", text)
}

func (s *Stage) noteUnknown(format string, args ...any) {
	s.Unknown = withLine(s.Unknown, format, args...)
}

// linesMax is the maximum number of lines in a stage's Notes, and in its Unknown list.
const linesMax = 10

func withLine(lines []string, format string, args ...any) []string {
	switch {
	case len(lines) < linesMax:
		return append(lines, display.Clean(fmt.Sprintf(format, args...)))
	case len(lines) == linesMax:
		return append(lines, "more such lines are left out")
	}
	return lines
}

// sum is a count that is added up over partitions or brokers.
type sum struct {
	known     int64
	isPartial bool // True if some partitions or brokers did not respond.
	mayBeLess bool
}

var unanswered = sum{isPartial: true}

// Figure is the count of records, offsets or ledger entries with one outcome.
type Figure struct {
	Outcome Outcome `json:"fate"`
	Count   *int64  `json:"count"` // Nil if the count is unknown.
	Bound   Bound   `json:"bound,omitzero"`
	Unit    Unit    `json:"unit"`
	RestsOn string  `json:"rests_on"`
}

// Outcome names what happened to the records that a Figure counts. For producer errors, the values are those of
// drop.Kind.
type Outcome string

// These are the outcomes other than those of drop.Kind.
const (
	AwaitingRetry   Outcome = "awaiting-retry"
	NotFollowed     Outcome = "not-followed"
	Acknowledged    Outcome = "acknowledged"
	Deleted         Outcome = "deleted"
	Kept            Outcome = "kept"
	Losses          Outcome = "losses"
	Copied          Outcome = "copied"
	NotCopied       Outcome = "not-copied"
	Read            Outcome = "read"
	Missed          Outcome = "missed"
	PossiblySkipped Outcome = "possibly-skipped"
	DeadLetters     Outcome = "dead-letters"
	Failed          Outcome = "failed"
	Waiting         Outcome = "waiting"
)

// Words returns the outcome as text for display.
func (f Outcome) Words() string { return strings.ReplaceAll(drop.Kind(f).Words(), "-", " ") }

// Bound marks a count as a lower or an upper bound. It is empty for an exact count.
type Bound string

// These values mark a count as a lower bound or an upper bound.
const (
	AtLeast Bound = "at-least"
	AtMost  Bound = "at-most"
)

// Unit says what kind of item Figure.Count counts.
type Unit string

// These are the possible units of Figure.Count: records, sends, offsets, or entries in the ledger of data
// losses. A send is one attempt to write one record.
const (
	Records Unit = "record"
	Sends   Unit = "send"
	Offsets Unit = "offset"
	Entries Unit = "entry"
)

// Amount formats the count for display, for example "3 offsets", "at least 1 record" or "unknown".
func (f Figure) Amount() string {
	if f.Count == nil {
		return "unknown"
	}
	unit := string(f.Unit)
	if *f.Count != 1 {
		unit = map[Unit]string{Records: "records", Sends: "sends", Offsets: "offsets", Entries: "entries"}[f.Unit]
	}
	return fmt.Sprintf("%s%d %s", map[Bound]string{AtLeast: "at least ", AtMost: "at most "}[f.Bound], *f.Count, unit)
}
