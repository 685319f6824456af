package txnsvc

import (
	"context"
	"fmt"

	"holdfast/internal/coordinator/coordruntime"
	"holdfast/internal/coordinator/effect"
	"holdfast/internal/coordinator/txn"
	"holdfast/internal/coordinator/txnmarker"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// foundTxn is a transaction that a shard knows, together with the index of the FindTransactions entry that asked
// about it.
type foundTxn struct {
	question int
	txn.Finding
}

// find handles a FindTransactions request from a partition leader. Every shard on this broker looks up the
// transactions, and aborts or resolves them if the request's action calls for that.
func (c *Coordinator) find(ctx context.Context, q *wire.FindTransactionsRequest) *wire.FindTransactionsResponse {
	out := &wire.FindTransactionsResponse{Results: make([]wire.FindTransactionsResponseResult, len(q.Transactions))}
	action := txnmarker.Action(q.Action)
	if action < txnmarker.Query || action > txnmarker.Commit {
		return &wire.FindTransactionsResponse{ErrorCode: int16(kafka.ErrInvalidRequest)}
	}
	ctx, cancel := context.WithTimeout(ctx, handlerTimeout)
	defer cancel()
	shards := c.host.Shards()
	w, tickets := expect(len(shards)), make([]*coordruntime.Ticket, len(shards))
	for i, s := range shards {
		tickets[i] = coordruntime.Read(s, w.Waiter, func(m *txn.Machine) effect.Read[[]foundTxn] { return inquire(m, q) })
	}
	w.await(ctx, c.o.Clock, handlerTimeout)
	for i, s := range shards {
		o := outcomeOf(tickets[i], kafka.ErrRequestTimedOut)
		if o.Code != kafka.ErrNone {
			continue
		}
		out.Asked = append(out.Asked, int32(s.Index()))
		for _, f := range o.Value.([]foundTxn) {
			answer, step := txnmarker.Evaluate(action, txnmarker.QuestionOf(&q.Transactions[f.question]), f.Finding)
			if answer.Code == kafka.ErrNone && step != txnmarker.NoStep {
				answer.Code, answer.Message = c.takeStep(ctx, s, step, action, &f.Finding)
			}
			out.Results[f.question] = answer.Wire()
		}
	}
	return out
}

func inquire(m *txn.Machine, q *wire.FindTransactionsRequest) (all effect.Read[[]foundTxn]) {
	for i := range q.Transactions {
		one := m.Inquire(txnmarker.QuestionOf(&q.Transactions[i]).Producer)
		all.After = max(all.After, one.After)
		if one.Value.TransactionalID != "" {
			all.Value = append(all.Value, foundTxn{i, one.Value})
		}
	}
	return all
}

// takeStep aborts or resolves the transaction f on the shard s, for an operator. On failure it returns an error
// code and a message.
func (c *Coordinator) takeStep(ctx context.Context, s *shard, step txnmarker.Step, action txnmarker.Action,
	f *txn.Finding) (code kafka.ErrorCode, why string) {
	w := expect(1)
	t := s.Call(w.Waiter, func(m *txn.Machine, now kafka.Timestamp, id effect.CallID) txn.Effects {
		if step == txnmarker.ResolveStep {
			return m.Resolve(now, id, f.TransactionalID, action == txnmarker.Commit)
		}
		return m.Abort(now, id, f.TransactionalID, &f.Transaction.Producer)
	})
	w.await(ctx, c.o.Clock, handlerTimeout)
	switch code := codeIn(outcomeOf(t, kafka.ErrRequestTimedOut)); {
	case code == kafka.ErrNone:
		return code, ""
	case code.Retriable():
		return code, fmt.Sprintf("the coordinator of %.200q has not stored the decision yet (%v); try again", f.TransactionalID, code)
	}
	return kafka.ErrInvalidTxnState, fmt.Sprintf("the transaction of %.200q has been decided meanwhile", f.TransactionalID)
}
