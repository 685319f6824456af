package api

import (
	"context"
	"errors"
	"fmt"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/replication/broker"
	"holdfast/internal/security/audit"
	"holdfast/internal/storage/log"
)

// goOn says what a partition that is led here lacks, and goes on without it where an operator
// has decided so.
func (a *API) goOn(r *Request, q *wire.ElectLeadersRequest) (*Reply, Pending) {
	f, ok := wire.ForcedElectionOf(q, r.body)
	switch {
	case !a.may(r.Conn, wire.KeyElectLeaders, "", ""):
		return respond(r, electionRefused(q, kafka.ErrClusterAuthorizationFailed, needs(r.Conn, wire.KeyElectLeaders, "", ""))), nil
	case !ok, len(q.Topics) != 1 || len(q.Topics[0].Partitions) != 1, !f.ValidateOnly && f.Reason == "":
		return respond(r, electionRefused(q, kafka.ErrInvalidRequest, "continuing without records needs one partition and a reason")), nil
	}
	t := a.o.Quorum.Image().Served().TopicByName(q.Topics[0].Topic)
	if t == nil {
		return respond(r, electionRefused(q, kafka.ErrUnknownTopicOrPartition, "no such topic")), nil
	}
	id := kafka.TopicIDPartition{TopicID: t.ID, Partition: kafka.PartitionIndex(q.Topics[0].Partitions[0])}
	return nil, a.later(r, millis(q.TimeoutMillis), func(ctx context.Context) wire.Message {
		decision, detail := broker.Decision{By: r.Conn.Principal, Reason: f.Reason}, "reason="+f.Reason
		switch f.Undecided {
		case wire.UndecidedAbort:
			decision.Undecided, detail = log.Abort, "undecided=abort "+detail
		case wire.UndecidedCommit:
			decision.Undecided, detail = log.Commit, "undecided=commit "+detail
		}
		if f.IncludeFailing {
			decision.IncludeFailing, detail = true, "include-failing "+detail
		}
		what, missing, err := a.goOnInBothTiers(ctx, id, decision, !f.ValidateOnly)
		code := kafka.ErrNone
		switch {
		case errors.Is(err, broker.ErrNothingMissing):
			code, what = kafka.ErrElectionNotNeeded, err.Error()
		case errors.As(err, &code):
			what = err.Error()
		case err != nil:
			code, what = kafka.ErrKafkaStorageError, err.Error()
		}
		if !f.ValidateOnly {
			a.o.Audit.Changed(audit.Change{Caller: a.administrator(r), Kind: audit.Cluster, Action: "continue without lost records",
				Name: partitionName(t.Name, id.Partition), Detail: detail, Result: code})
		}
		answer := electionRefused(q, code, what)
		answer.ErrorCode = int16(kafka.ErrNone)
		if err == nil {
			answer.Missing = missing
		}
		return answer
	})
}

// goOnInBothTiers goes on without the records that the replicas lack, and then without evicted records that the store
// has lost. Unless it fails, `missing` is the response's field Missing.
func (a *API) goOnInBothTiers(ctx context.Context, id kafka.TopicIDPartition, decision broker.Decision, do bool) (
	what string, missing int8, err error) {
	what, err = a.goOnUnlessKept(ctx, id, decision, do)
	if a.o.Archiver == nil || err != nil && !errors.Is(err, broker.ErrNothingMissing) {
		return what, wire.MissingLocal, err
	}
	if len(a.o.Quorum.Image().LostObjectsOf(id)) > 0 && do {
		if why := a.giveUpRefusal(ctx, id); why != "" {
			return "", 0, fmt.Errorf("%s: %w", why, kafka.ErrPolicyViolation)
		}
	}
	evicted, isKept, failed := a.o.Archiver.GoOn(ctx, id, decision, do)
	missing = wire.MissingEvicted
	if isKept {
		missing = wire.MissingEvictedKept
	}
	switch {
	case failed != nil && err == nil:
		return "", 0, fmt.Errorf("the partition goes on without %s, but the second step has failed: %w", what, failed)
	case failed != nil || evicted != "" && err != nil:
		return evicted, missing, failed
	case evicted != "":
		return what + ", and " + evicted, missing, nil
	}
	return what, wire.MissingLocal, err
}

// goOnUnlessKept is Broker.GoOn, which knows only of replicas. A partition that lacks nothing is told so first.
func (a *API) goOnUnlessKept(ctx context.Context, id kafka.TopicIDPartition, decision broker.Decision, do bool) (string, error) {
	why := a.giveUpRefusal(ctx, id)
	what, err := a.o.Broker.GoOn(ctx, id, decision, do && why == "")
	if err == nil && why != "" {
		return "", fmt.Errorf("%s (missing: %s): %w", why, what, kafka.ErrPolicyViolation)
	}
	return what, err
}

func (a *API) giveUpRefusal(ctx context.Context, id kafka.TopicIDPartition) string {
	if a.o.GiveUpRefusal == nil {
		return ""
	}
	return a.o.GiveUpRefusal(ctx, id)
}
