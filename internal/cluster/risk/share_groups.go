package risk

import (
	"fmt"
	"strconv"

	"holdfast/internal/cluster/finding"
	"holdfast/internal/config"
	"holdfast/internal/platform/shell"
	"holdfast/internal/platform/units"
	"holdfast/internal/protocol/kafka"
)

// ShareGroup describes the problems of one share group in one topic.
type ShareGroup struct {
	Group string
	// Dropped is a lower bound for the number of failed records that the group has dropped. It is 0 if the group
	// currently has a dead letter topic.
	Dropped int64
	// MissingTopic is the name of the group's dead letter topic, if that topic does not exist.
	MissingTopic string
	// IsMissingKept is true if that topic was deleted, and can be undeleted.
	IsMissingKept bool
	// UnsentLetters counts the dead letters in DeadLetterTopic that were not resent, and ExpiredLetters counts those that
	// were deleted before they were resent. LettersUnknown says why the dead letters could not be counted.
	DeadLetterTopic, LettersUnknown string
	UnsentLetters, ExpiredLetters   int64
	// ExpiredLocks is the number of expired acquisition locks, or 0 if there are too few to matter. LockMs is the
	// lock duration, or 0 if unknown.
	ExpiredLocks, LockMs int64
	LacksBackoff         bool
	ForbidsRenewal       bool
	Stalls               []ShareStall
}

// ShareStall lists the partitions in which a share group is stuck for the same reason.
type ShareStall struct {
	What, Why, Fix string
	Partitions     []kafka.PartitionIndex
}

func (q *ShareGroup) name() string { return "share group " + strconv.QuoteToGraphic(q.Group) }

func shareGroupFindings(t *Topic) (list []finding.Finding) {
	for _, q := range t.ShareGroups {
		for _, j := range q.Stalls {
			list = append(list, finding.StuckShareGroup.With(finding.Finding{Text: q.name() + " is stuck: " + j.What, Why: j.Why,
				Fix: j.Fix, Partitions: j.Partitions}))
		}
		if q.MissingTopic != "" {
			list = append(list, q.missingTopicFinding())
		}
		if q.Dropped > 0 { // Warn only after records were dropped, because other groups may never have failing records.
			list = append(list, q.noDeadLetterFinding("dlq."+t.Name))
		}
	}
	return list
}

func (q *ShareGroup) noDeadLetterFinding(topic string) finding.Finding {
	return finding.NoDeadLetters.With(finding.Finding{Text: q.name() + " gives up the records that fail",
		Why:      fmt.Sprintf("it has no dead letter topic, and %s given up", units.PluralAs(q.Dropped, "record was", "records were")),
		Fix:      "the leaders' logs have their offsets; give the group a dead letter topic for the next ones",
		Commands: []string{createDeadLetterCommand(topic), q.set(config.DeadLetterTopicKey, topic)}})
}

func (q *ShareGroup) missingTopicFinding() finding.Finding {
	f := finding.DeadLetterTopicMissing.With(finding.Finding{Text: q.name() + " cannot finish the records that fail",
		Why: "its dead letter topic " + strconv.QuoteToGraphic(q.MissingTopic) + " does not exist",
		Fix: fmt.Sprintf("if the topic was deleted and is still kept, `%s` brings it back with its dead letters; otherwise create it",
			shell.Holdfast("topic undelete", q.MissingTopic)),
		Commands: []string{createDeadLetterCommand(q.MissingTopic)}})
	if q.IsMissingKept { // A new topic would block the undeletion.
		f.Why = "its dead letter topic " + strconv.QuoteToGraphic(q.MissingTopic) + " was deleted, and is still kept"
		f.Fix, f.Commands = "bring it back with its dead letters", []string{shell.Holdfast("topic undelete", q.MissingTopic).String()}
	}
	return f
}

func createDeadLetterCommand(topic string) string {
	return shell.Holdfast("topic create", topic).With("--set", config.DeadLettersKey+"=true").String()
}

func (q *ShareGroup) set(key string, value any) string {
	return shell.Holdfast("group config set", q.Group, fmt.Sprint(key, "=", value)).String()
}

// These are the retry backoff and the longest lock duration that the advice suggests, in milliseconds.
const (
	advisedBackoffMs = 10_000
	maxLockMs        = 3_600_000
)

// shareGroupAdvice returns advice about dead letters, expired acquisition locks and a missing retry backoff. The
// advice does not affect the topic's level, because a dead letter need not be resent, having no backoff is Kafka's
// default, and the counts of expired locks and expired dead letters never decrease.
func shareGroupAdvice(t *Topic) (list []finding.Finding) {
	for _, q := range t.ShareGroups {
		list = append(list, q.deadLetterAdvice()...)
		if q.ExpiredLocks > 0 {
			list = append(list, q.expiredLocksFinding())
		}
		if q.LacksBackoff {
			list = append(list, finding.NoBackoff.With(finding.Finding{
				Text:     q.name() + " can use up the attempts of all its jobs in a short outage",
				Why:      "a job that fails comes again at once",
				Fix:      "give it a pause between attempts, or set 0 if it is to have none",
				Commands: []string{q.set(config.ShareBackoffKey, units.ExactMillis(advisedBackoffMs))}}))
		}
	}
	return list
}

func (q *ShareGroup) deadLetterAdvice() (list []finding.Finding) {
	topic := strconv.QuoteToGraphic(q.DeadLetterTopic)
	waiting := finding.DeadLettersWait.With(finding.Finding{Text: q.name() + " has dead letters that were not resent",
		Why:      fmt.Sprintf("%s left in topic %s", units.PluralAs(q.UnsentLetters, "dead letter is", "dead letters are"), topic),
		Fix:      "fix the cause of the failures, and resend the jobs before retention deletes them",
		Commands: []string{shell.Holdfast("group resend", q.Group).With("--dry-run").String()}})
	if q.LettersUnknown != "" {
		waiting.Text = q.name() + " may have dead letters that were not resent"
		waiting.Why = fmt.Sprintf("the dead letters in topic %s were not counted: %s", topic, q.LettersUnknown)
	}
	if q.UnsentLetters > 0 || q.LettersUnknown != "" {
		list = append(list, waiting)
	}
	if q.ExpiredLetters > 0 {
		list = append(list, finding.DeadLettersExpired.With(finding.Finding{
			Text: q.name() + " has dead letters that expired before they were resent",
			Why: fmt.Sprintf("%s deleted from topic %s since the group began",
				units.PluralAs(q.ExpiredLetters, "such dead letter was", "such dead letters were"), topic),
			Fix: "raise retention.ms of that topic, and act on the alert HoldfastQueueDeadLetters"}))
	}
	return list
}

func (q *ShareGroup) expiredLocksFinding() finding.Finding {
	remedy := "renew their locks or ask for fewer records"
	if q.ForbidsRenewal {
		remedy = "ask for fewer records"
	}
	f := finding.LocksExpire.With(finding.Finding{Text: q.name() + " has run jobs again, which used up attempts",
		Why: units.PluralAs(q.ExpiredLocks, "lock has", "locks have") + " expired before the worker answered, since the group began",
		Fix: "if that number still rises, have the workers " + remedy + ", or raise " + config.ShareLockKey})
	if q.LockMs > 0 {
		f.Why += fmt.Sprintf("; a lock lasts %d ms now", q.LockMs)
	}
	if q.LockMs > 0 && q.LockMs < maxLockMs {
		f.Commands = []string{q.set(config.ShareLockKey, units.ExactMillis(min(4*q.LockMs, maxLockMs)))}
	}
	return f
}
