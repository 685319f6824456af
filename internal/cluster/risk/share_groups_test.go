package risk

import "testing"

func TestQueues_AdviceIsNoFinding(t *testing.T) {
	topic := &Topic{Name: "jobs", ShareGroups: []ShareGroup{{Group: "g", LacksBackoff: true, ExpiredLocks: 2, LockMs: 1_000_000}}}
	advice := shareGroupAdvice(topic)
	if len(shareGroupFindings(topic)) > 0 || len(advice) != 2 {
		t.Fatalf("%+v and %+v", shareGroupFindings(topic), advice)
	}
	for i, want := range []string{"share.record.lock.duration.ms=1h", "share.retry.backoff.ms=10s"} {
		if got := advice[i].Commands[0]; got != "holdfast group config set g "+want {
			t.Error(got)
		}
	}
}

func TestQueues_AKeptDeadLetterTopicIsOnlyUndeleted(t *testing.T) {
	q := ShareGroup{Group: "g", MissingTopic: "dlq.jobs", IsMissingKept: true}
	if got := q.missingTopicFinding().Commands; len(got) != 1 || got[0] != "holdfast topic undelete dlq.jobs" {
		t.Errorf("commands = %q, want only the undelete", got)
	}
}
