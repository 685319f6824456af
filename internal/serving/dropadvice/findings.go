package dropadvice

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/serving/drop"
)

const transactionsAreRepeated = "If the program repeats its failed transactions, no record is missing"

const abortedCommitEffect = "the transaction's records are lost unless the application writes them again, which Flink does not"

func abortedCommits(n int64) string {
	return units.Plural(n, "commit") + " refused because an operator had aborted the transaction"
}

var meanings = map[drop.Kind]string{
	drop.Lost:       "with acks=0 the program was not told",
	drop.Refused:    "the program was told, and may have repeated the sends",
	drop.NotRetried: "the client has not retried, but the program may have repeated the sends",
	drop.Reported:   "the program may have repeated the sends, and a record that timed out may be stored",
}

// explainEvidence explains a producer error. Only errors outside transactions have the severity Warning.
func (d clientAdvice) explainEvidence(w drop.Writer, s drop.Evidence) finding.Finding {
	if s.IsAbortedCommit() {
		return finding.FailedSends.With(finding.Finding{Cause: string(s.Kind),
			Text: abortedCommits(s.Records) + ", last at " + s.Last.UTC().Format(time.RFC3339) + ": " + abortedCommitEffect,
			Fix: sentences("Search the brokers' logs for `by=operator` and `by=resolution`, which name the transactional ids",
				"Check whether the application has written the records again. If not, restart it from an earlier checkpoint")})
	}
	kind := finding.FailedSends
	if s.Kind == drop.Lost {
		kind = finding.DroppedRecords
	}
	text := Amount(s.Kind, s.InTransaction, s.Records)
	if s.Code != kafka.ErrNone {
		text += " (" + s.Code.String() + ")"
	}
	text += ", last at " + s.Last.UTC().Format(time.RFC3339)
	if s.InTransaction {
		text += ": a program normally aborts such a transaction and repeats it"
	} else if meaning := meanings[s.Kind]; meaning != "" {
		text += ": " + meaning
	}
	if !s.Authorized {
		text += unauthorizedSuffix
	}
	if s.InTransaction {
		steps := append(d.fixForError(w, s.Code), transactionsAreRepeated)
		return kind.With(finding.Finding{Severity: finding.Passing, Cause: string(s.Kind), Text: text, Fix: sentences(steps...)})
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
	steps = append(steps, d.fixForError(w, s.Code)...)
	return kind.With(finding.Finding{Cause: string(s.Kind), Text: text, Fix: sentences(append(steps, d.errors)...)})
}

// fixForError returns the steps that fix the cause of a produce error. It returns nil for errors without specific
// advice, such as retriable errors.
func (d clientAdvice) fixForError(w drop.Writer, code kafka.ErrorCode) []string {
	switch code {
	case kafka.ErrMessageTooLarge:
		return []string{"Send smaller batches or smaller records, or raise the topic's `max.message.bytes`, which limits a whole batch",
			d.size}
	case kafka.ErrRecordListTooLarge:
		return []string{"Send smaller batches, or raise the topic's `segment.bytes`", d.size}
	case kafka.ErrTopicAuthorizationFailed:
		return []string{"If this user should write there, run `" + grantCommand(w) + "`"}
	case kafka.ErrTransactionalIDAuthorizationFailed:
		return []string{"If this user should write there, allow it WRITE on its transactional id"}
	case kafka.ErrUnknownTopicOrPartition, kafka.ErrUnknownTopicID:
		return []string{"Check that the topic and the partition exist"}
	case kafka.ErrInvalidTimestamp:
		return []string{"Correct the producer's clock, or the timestamps that the program sets"}
	case kafka.ErrInvalidRecord:
		return []string{"Correct the records; the leader's log says what is wrong. If the topic is compacted, they need a key",
			serializerAdvice(w.Topic)}
	default:
		return nil
	}
}

// serializerAdvice is conditional, because the evidence has only the error code, which is the same for all invalid records.
func serializerAdvice(topic string) string {
	if !plainName.MatchString(topic) {
		topic = "TOPIC"
	}
	return "If the topic validates schema ids, use a serializer such as KafkaAvroSerializer with this cluster's registry. " +
		"By default, the subject must be `" + topic + "-value` or `" + topic + "-key`"
}

// plainName matches the names that mean only themselves to a shell and to `holdfast acl grant`.
var plainName = regexp.MustCompile(`^\w[\w.-]*$`)

// grantCommand returns the command that lets the writer's user write to the writer's topic. The command has a
// placeholder for each unusual name, because the client chooses the topic, and "*" would grant every topic.
func grantCommand(w drop.Writer) string {
	user, topic := strings.TrimPrefix(string(w.User), "User:"), w.Topic
	if !plainName.MatchString(user) {
		user = "USER"
	}
	if !plainName.MatchString(topic) {
		topic = "TOPIC"
	}
	return "holdfast acl grant producer " + user + " --topic " + topic
}

func (d clientAdvice) risks(p *drop.Producer) (all []finding.Finding) {
	add := func(kind *finding.Kind, text string, steps ...string) {
		all = append(all, kind.With(finding.Finding{Severity: finding.Passing, Cause: kind.Code, Text: text, Fix: sentences(steps...)}))
	}
	switch p.Delivery {
	case drop.AcksZero:
		add(finding.NoAcks, "with acks=0 the program never learns that a record was lost", d.delivery)
	case drop.AcksOne:
		add(finding.WeakAcks,
			"with acks=1 a retry can store a record twice, and under acks.policy=allow or warn a leader that stops can lose one",
			d.delivery)
	case drop.AcksAll:
		if d != ownCommands { // They use acks=all without idempotence only for a single send, whose outcome they report.
			add(finding.NoIdempotence,
				"without idempotence a retry can store a record twice, and no broker sees whether the client gives up",
				d.delivery)
		}
	case drop.Idempotent, drop.Transactional:
	}
	if p.Unknown > 0 {
		steps := []string{d.retries, d.errors}
		if p.Delivery == drop.Transactional {
			steps = []string{transactionsAreRepeated}
		}
		add(finding.UnknownOutcome,
			"brokers have rejected "+units.Plural(p.Unknown, "send")+", and cannot tell whether the records were stored "+
				"later; a record counts once for each attempt", steps...)
	}
	for _, t := range p.Throttled {
		add(finding.Throttled,
			fmt.Sprintf("the quota %s has delayed this client by %s, summed over its connections, from %s to %s", t.Quota,
				ThrottleTime(t), t.First.UTC().Format(time.RFC3339), t.Last.UTC().Format(time.RFC3339)),
			"Send less, or raise the quota with `holdfast quota set`", "`holdfast quota list` shows the limit",
			"Records that wait too long in the client time out")
	}
	return all
}

func sentences(steps ...string) string { return strings.Join(steps, ". ") + "." }

// ThrottleTime formats the time for which a quota has delayed a client, such as "1m5s" or "250ms".
func ThrottleTime(t drop.Throttling) string {
	d := time.Duration(t.Seconds * float64(time.Second))
	return units.Duration(max(d.Round(time.Millisecond), time.Millisecond))
}

// Amount formats a count of producer errors with its unit, such as "1 record lost" or "3 sends refused in transactions".
func Amount(kind drop.Kind, inTransaction bool, n int64) string {
	unit := "send"
	if kind.CountsRecords() {
		unit = "record"
	}
	text := units.Plural(n, unit) + " " + kind.Words()
	if inTransaction {
		text += " in transactions"
	}
	return text
}
