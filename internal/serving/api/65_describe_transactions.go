package api

// DescribeTransactions, key 65, version 0 (KIP-664).
//
// Behaviours: topics that the client may not describe are left out. Of a transaction that is ending, only the
// partitions are listed whose markers are outstanding.

import (
	"context"
	"slices"

	"holdfast/internal/coordinator/txn"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (c txnCall) describe(q *wire.DescribeTransactionsRequest) (*Reply, Pending) {
	ids := firsts(q.TransactionalIDs, func(id *string) string { return *id })
	return c.later(func(ctx context.Context) wire.Message {
		out := wire.NewDescribeTransactionsResponse()
		for _, id := range ids {
			out.TransactionStates = append(out.TransactionStates, c.describeOne(ctx, id))
		}
		return &out
	})
}

func (c txnCall) describeOne(ctx context.Context, id string) wire.DescribeTransactionsResponseTransactionState {
	var found txn.Description
	code := c.authorize("TransactionalIDs", id)
	switch {
	case code != kafka.ErrNone:
	case id == "":
		code = kafka.ErrInvalidRequest
	default:
		found, code = c.coordinator.Describe(ctx, id)
	}
	if code != kafka.ErrNone {
		out := wire.NewDescribeTransactionsResponseTransactionState()
		out.TransactionalID, out.ErrorCode = id, int16(code)
		return out
	}
	out := found.Wire()
	out.Topics = slices.DeleteFunc(out.Topics, func(t wire.DescribeTransactionsResponseTransactionStateTopic) bool {
		return !c.a.sees(c.request.Conn, wire.KeyDescribeTransactions, "Topics", t.Topic)
	})
	return out
}
