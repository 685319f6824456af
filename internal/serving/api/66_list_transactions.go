package api

// ListTransactions, key 66, versions 0 to 2 (KIP-664).
//
//	1 by duration (KIP-994); 2 by a pattern of ids (KIP-1152)
//
// Behaviours: ids that the client may not describe are left out. While a coordinator of this broker is loading the
// answer is an error, because the list would be wrong. The tagged field Coverage is as in ListGroups.

import (
	"context"

	"holdfast/internal/coordinator/txn"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

func (c txnCall) list(q *wire.ListTransactionsRequest) (*Reply, Pending) {
	return c.later(func(ctx context.Context) wire.Message {
		out := wire.NewListTransactionsResponse()
		var found []txn.Description
		var listed []int32
		filter, unknown, code := txn.NewFilter(q)
		if code == kafka.ErrNone {
			found, listed, code = c.coordinator.List(ctx, filter)
		}
		if q.Coverage {
			out.Partitions, out.Listed = c.a.partitionCount(kafka.TransactionsTopic), listed
		}
		out.ErrorCode, out.UnknownStateFilters = int16(code), unknown
		for i := range found {
			if d := &found[i]; c.a.sees(c.request.Conn, wire.KeyListTransactions, "", d.TransactionalID) {
				out.TransactionStates = append(out.TransactionStates, wire.ListTransactionsResponseTransactionState{
					TransactionalID: d.TransactionalID, ProducerID: int64(d.Producer.ID), TransactionState: d.State.String()})
			}
		}
		return &out
	})
}
