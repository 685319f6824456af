package dropadvice

import (
	"fmt"
	"strings"
	"time"

	"holdfast/internal/ops/trouble"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
)

// Cause identifies a Finding. It is either a drop.Kind or one of the risks of a producer's settings.
type Cause string

// These causes are risks of a producer's settings. They do not mean that a record was dropped.
const (
	NoAcks         Cause = "no-acks"
	WeakAcks       Cause = "weak-acks"
	NoIdempotence  Cause = "no-idempotence"
	UnknownOutcome Cause = "unknown-fate"
)

// Finding explains either evidence of dropped records, which has the severity Warning, or a risk of a producer's
// settings.
type Finding = trouble.Issue[Cause]

var meanings = map[drop.Kind]string{
	drop.Lost:       "with acks=0 the program was not told",
	drop.Refused:    "the program was told, and may have sent them in another form",
	drop.NotRetried: "the client could have sent them again, and has not",
	drop.Reported:   "the client counts them itself, and one that timed out may be stored",
}

func (d clientAdvice) explainEvidence(s drop.Evidence) Finding {
	text := records(s.Records) + " " + s.Kind.Words()
	if s.Code != kafka.ErrNone {
		text += " (" + s.Code.String() + ")"
	}
	text += ", last at " + s.Last.UTC().Format(time.RFC3339)
	if meaning := meanings[s.Kind]; meaning != "" {
		text += ": " + meaning
	}
	if !s.Authorized {
		text += unauthorizedSuffix
	}
	var steps []string
	switch s.Kind {
	case drop.Lost:
		steps = []string{d.delivery}
	case drop.NotRetried:
		steps = []string{d.retries}
	case drop.Reported:
		steps = []string{"The client does not say why: usually a record timed out or was too large", d.retries, d.size}
	case drop.Refused:
		if s.Code == kafka.ErrInvalidRequiredAcks {
			steps = []string{d.delivery}
		}
	}
	steps = append(steps, d.fixForError(s.Code)...)
	return Finding{Severity: trouble.Warning, Cause: Cause(s.Kind), Text: text, Fix: sentences(append(steps, d.errors)...)}
}

// fixForError returns the steps that fix the cause of a produce error. It returns nil for errors without specific
// advice, such as retriable errors.
func (d clientAdvice) fixForError(code kafka.ErrorCode) []string {
	switch code {
	case kafka.ErrMessageTooLarge:
		return []string{"Send smaller records, or raise the topic's `max.message.bytes`", d.size}
	case kafka.ErrRecordListTooLarge:
		return []string{"Send smaller batches, or raise the topic's `segment.bytes`", d.size}
	case kafka.ErrTopicAuthorizationFailed:
		return []string{"If this user should write there, run `holdfast acl grant producer USER --topic TOPIC`"}
	case kafka.ErrTransactionalIDAuthorizationFailed:
		return []string{"If this user should write there, allow it WRITE on its transactional id"}
	case kafka.ErrUnknownTopicOrPartition, kafka.ErrUnknownTopicID:
		return []string{"Check that the topic and the partition exist"}
	case kafka.ErrInvalidTimestamp:
		return []string{"Correct the producer's clock, or the timestamps that the program sets"}
	case kafka.ErrInvalidRecord:
		return []string{"Correct the records: those of a compacted topic need a key"}
	default:
		return nil
	}
}

func (d clientAdvice) risks(p *drop.Producer) (all []Finding) {
	add := func(cause Cause, text string, steps ...string) {
		all = append(all, Finding{Severity: trouble.Passing, Cause: cause, Text: text, Fix: sentences(steps...)})
	}
	switch p.Delivery {
	case drop.AcksZero:
		add(NoAcks, "with acks=0 the program never learns that a record was lost", d.delivery)
	case drop.AcksOne:
		add(WeakAcks, "with acks=1 a retry can store a record twice, and under acks.policy=allow or warn a leader that stops can lose one",
			d.delivery)
	case drop.AcksAll:
		add(NoIdempotence, "without idempotence a retry can store a record twice, and no broker sees whether the client gives up",
			d.delivery)
	case drop.Idempotent, drop.Transactional:
	}
	if p.Unknown > 0 {
		add(UnknownOutcome, "brokers have refused "+records(p.Unknown)+" for now, and cannot tell whether a retry came",
			d.retries, d.errors)
	}
	return all
}

func sentences(steps ...string) string { return strings.Join(steps, ". ") + "." }

func records(n int64) string {
	if n == 1 {
		return "1 record"
	}
	return fmt.Sprintf("%d records", n)
}
