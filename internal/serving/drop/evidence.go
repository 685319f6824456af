package drop

import (
	"cmp"
	"time"

	"holdfast/internal/protocol/kafka"
)

// Kind classifies evidence by how the records were dropped.
type Kind string

// These are the ways in which a producer can drop records.
const (
	Lost Kind = "lost" // The records were sent with acks=0 and rejected.
	// The records got a non-retriable error. The application was told, and may have resent them in another form.
	Refused Kind = "refused"
	// The records got a retriable error and were not sent again, so the client has probably dropped them.
	NotRetried Kind = "given-up"
	// The client's telemetry counts the records as failed. A record that timed out may still be stored.
	Reported Kind = "reported"
)

// Kinds returns all kinds of evidence, the most certain first.
func Kinds() []Kind { return []Kind{Lost, Refused, NotRetried, Reported} }

// Words returns the kind as text for display.
func (k Kind) Words() string {
	switch k {
	case NotRetried:
		return "probably given up"
	case Reported:
		return "reported failed"
	default:
		return string(k)
	}
}

// Writer identifies a producer by topic, user and client id. The strings are chosen by clients, and are valid
// UTF-8.
type Writer struct {
	// Topic is empty if it is unknown, for example for records that failed in the client before they were sent.
	Topic    string          `json:"topic"`
	User     kafka.Principal `json:"user"`
	ClientID string          `json:"client_id"`
	// Others is true for a row that aggregates the producers that did not fit into the table. An empty field then
	// means any value.
	Others bool `json:"others,omitzero"`
}

func (w Writer) compare(v Writer) int {
	return cmp.Or(cmp.Compare(w.Topic, v.Topic), cmp.Compare(w.User, v.User), trueFirst(v.Others, w.Others),
		cmp.Compare(w.ClientID, v.ClientID))
}

func trueFirst(x, y bool) int {
	switch {
	case x == y:
		return 0
	case x:
		return -1
	default:
		return 1
	}
}

// Evidence counts the records that one producer has dropped for the same cause.
type Evidence struct {
	Cause
	Records int64     `json:"records"`
	First   time.Time `json:"first"`
	Last    time.Time `json:"last"`
}

// Cause is the reason why records were dropped. A producer has one Evidence for each Cause.
type Cause struct {
	Kind Kind            `json:"kind"`
	Code kafka.ErrorCode `json:"error_code"` // The produce error. It is ErrNone for the kind Reported.
	// Authorized is true if the user had permission to write to the topic, or to some topic if the topic is
	// unknown. Any client that can connect can create unauthorized evidence.
	Authorized bool `json:"authorized"`
}

// recordsMax caps record counts, so that they stay exact as JSON numbers and cannot overflow.
const recordsMax = 1 << 53

// Sum adds two record counts and caps the result, because clients can report arbitrarily large counts.
func Sum(x, y int64) int64 { return min(x+y, recordsMax) }

func (s *Evidence) add(more Evidence) {
	s.Records = Sum(s.Records, more.Records)
	if more.First.Before(s.First) {
		s.First = more.First
	}
	if more.Last.After(s.Last) {
		s.Last = more.Last
	}
}

// Entry is evidence of dropped records together with the producer that dropped them.
type Entry struct {
	Writer
	Client
	Evidence
}
