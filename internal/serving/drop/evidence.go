package drop

import (
	"cmp"
	"time"

	"holdfast/internal/protocol/kafka"
)

// Kind classifies a producer error by what the broker has seen. Only Lost proves that records were dropped. The other
// kinds count sends. A send is one attempt to write one record, and the application may have repeated a failed send.
type Kind string

// These are the kinds of producer errors.
const (
	Lost Kind = "lost" // The records were sent with acks=0 and rejected.
	// The records got a non-retriable error. The application was told, and may have resent them in another form.
	Refused Kind = "refused"
	// The records got a retriable error, and the client has not retried them with the same sequence numbers.
	NotRetried Kind = "given-up"
	// The client's telemetry counts the records as failed. A record that timed out may still be stored.
	Reported Kind = "reported"
)

// Kinds returns all kinds of evidence, the most certain first.
func Kinds() []Kind { return []Kind{Lost, Refused, NotRetried, Reported} }

// CountsRecords reports whether a count of this kind is a number of dropped records, and not a number of sends.
func (k Kind) CountsRecords() bool { return k == Lost }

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

// Evidence counts the errors of one producer that have the same cause.
type Evidence struct {
	Cause
	Records int64     `json:"records"` // The number of records or of sends; see Kind.CountsRecords.
	First   time.Time `json:"first"`
	Last    time.Time `json:"last"`
}

// Cause is the reason why records were dropped or sends have failed. A producer has one Evidence for each Cause.
type Cause struct {
	Kind Kind            `json:"kind"`
	Code kafka.ErrorCode `json:"error_code"` // The produce error. It is ErrNone for the kind Reported.
	// Authorized is true if the user had permission to write to the topic, or to some topic if the topic is
	// unknown. Any client that can connect can create unauthorized evidence.
	Authorized bool `json:"authorized"`
	// InTransaction is true if the sends were part of a transaction. An application normally aborts such a transaction
	// and repeats it, so these errors raise neither a warning nor an alert.
	InTransaction bool `json:"in_transaction,omitzero"`
}

// abortedCommit is the cause of a commit that was refused because an operator had aborted the transaction. No
// produced batch has this cause, because fenced batches count as unknown. InTransaction is false, because the
// application may never repeat the transaction.
var abortedCommit = Cause{Kind: Refused, Code: kafka.ErrProducerFenced, Authorized: true}

// IsAbortedCommit reports whether the errors are attempts to commit a transaction that an operator has aborted. They
// count commits and not sends, and have no topic.
func (c Cause) IsAbortedCommit() bool { return c == abortedCommit }

// NeedsAttention reports whether an operator should be alerted to errors with this cause.
func (c Cause) NeedsAttention() bool { return c.Authorized && !c.InTransaction }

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

// Entry is Evidence together with its producer.
type Entry struct {
	Writer
	Client
	Evidence
}
