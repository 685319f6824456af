package compactionsvc_test

import (
	"errors"
	"testing"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/compactionsvc"
	"holdfast/internal/storage/log"
	"holdfast/internal/storage/permit"
)

func TestRound_WaitsUntilItsSettingsAreConfirmed(t *testing.T) {
	r := newReplica(t, 1)
	r.put("a=1", "a=2")
	must(t, r.log.Roll())
	chosen, applied := r.now, kafka.Offset(6)
	r.job.Confirm = func(at kafka.Timestamp) (permit.Confirmed, error) {
		if at != chosen {
			t.Errorf("time %d is confirmed, and the range was chosen at %d", at, chosen)
		}
		return permit.Confirm(at, 7, applied)
	}
	round, err := compactionsvc.Begin(r, r.job)
	must(t, err)
	r.now += 1000
	if _, err := round.Step(); !errors.Is(err, permit.ErrUnconfirmed) {
		t.Errorf("the round goes on: %v", err)
	}
	r.want("a=1", "a=2")
	applied = 7
	_, err = round.Step()
	must(t, err)
	r.want("a=2")
}

func TestRound_EndsWhereTheConfirmedSettingsKeepMore(t *testing.T) {
	for name, raise := range map[string]func(*replica){
		"min.compaction.lag.ms": func(r *replica) { r.topic.MinCompactionLagMs = 60_000 },
		"delete.retention.ms":   func(r *replica) { r.topic.DeleteRetentionMs = 60_000 },
	} {
		r := newReplica(t, 1)
		r.put("a=1", "a=2")
		must(t, r.log.Roll())
		r.job.Confirm = func(at kafka.Timestamp) (permit.Confirmed, error) {
			raise(r)
			return permit.Confirm(at, 7, 7)
		}
		if _, err := r.clean(); !errors.Is(err, log.ErrChanged) {
			t.Errorf("%s was raised, and the round goes on: %v", name, err)
		}
		r.want("a=1", "a=2")
	}
}
