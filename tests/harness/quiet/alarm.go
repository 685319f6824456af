package quiet

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Source is where an alarm is shown to an operator.
type Source string

// These are the sources that every watcher reads.
const (
	Health    Source = "cluster health"
	Doctor    Source = "doctor"
	Groups    Source = "group describe"
	Producers Source = "producer list"
)

// Unanswered is the code of a source that has failed or has answered incompletely. Only an outage excuses it.
const Unanswered = "unanswered"

// Alarm is one thing that a source has shown.
type Alarm struct {
	Code string // Code is the code of a finding, the name of a cause or an alert, or the kind of a producer error.
	// Subject is the group or the client id. It is empty for findings and alerts.
	Subject string
	Text    string
}

// Allowance names alarms that are true in a test.
type Allowance struct {
	Source Source
	Codes  []string
	// Matching is a regular expression for "SUBJECT: TEXT", or for the text of an alarm without a subject. It may be empty.
	Matching string
	Reason   string
}

func (a Allowance) covers(source Source, alarm Alarm) bool {
	about := strings.TrimPrefix(alarm.Subject+": "+alarm.Text, ": ")
	return a.Source == source && slices.Contains(a.Codes, alarm.Code) && regexp.MustCompile(a.Matching).MatchString(about)
}

// temporaryData is true of every rig.
var temporaryData = Allowance{Source: Health, Codes: []string{"temporary-directory", "volatile-file-system"},
	Reason: "the rigs keep their data in a temporary directory"}

// observations are the causes of lag that a healthy application can have. The list is not taken from
// lag.Reason.IsObservation, so that a change of the product cannot widen what this check allows.
var observations = Allowance{Source: Groups, Reason: "the cause says what was seen, and blames nobody",
	Codes: []string{"no members", "consumer behind", "no progress committed", "nothing committed", "not begun", "open transaction",
		"pending offsets", "rebalancing", "revocation pending", "not assigned", "not discovered", "repeated rebalances",
		"hot partition", "old jobs"}}

const outageReason = "the test has stopped a broker"

// ofOutage is what is true while a broker is down, starts or catches up. None of it accuses a client.
var ofOutage = []Allowance{
	{Source: Health, Reason: outageReason, Codes: []string{Unanswered, "not-checked",
		"broker-down", "broker-fenced", "broker-unresponsive", "bootstrap-unreachable", "not-serving", "waits-to-stop",
		"controller-down", "no-controller", "not-admitted", "not-stoppable",
		"no-leader", "under-min-isr", "leader-isolated", "out-of-sync", "catching-up", "deleted-topics-incomplete",
		"groups-unloaded", "transactions-refused", "schemas-unloaded", "producers-unlisted"}},
	{Source: Doctor, Reason: outageReason, Codes: []string{Unanswered, "not-checked", "voters-down", "out-of-sync"}},
	{Source: Groups, Reason: outageReason, Codes: []string{Unanswered, "no answer"}},
	{Source: Producers, Reason: outageReason, Codes: []string{Unanswered}},
}

// sighting is a distinct alarm, as it was first seen.
type sighting struct {
	Alarm
	source      Source
	reason      string // reason is that of the allowance. It is empty if the alarm fails the test.
	first, last time.Time
	count       int
}

var numbers = regexp.MustCompile(`[0-9]+`)

// key is the same for the repetitions of an alarm, whose counts and ages differ.
func (s *sighting) key() string {
	about := s.Subject
	if about == "" && s.reason == "" {
		about = s.Text
	}
	return strings.Join([]string{string(s.source), s.Code, s.reason, numbers.ReplaceAllString(about, "0")}, "\n")
}

func (s *sighting) String() string {
	return fmt.Sprintf("%s: %s: first at %s, last at %s, seen %d time(s): %s", s.source, strings.TrimSpace(s.Code+" "+s.Subject),
		s.first.Format(time.TimeOnly), s.last.Format(time.TimeOnly), s.count, s.Text)
}
