package api

import (
	"context"
	"time"

	"holdfast/internal/coordinator/txn"
	"holdfast/internal/coordinator/txncoord"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// txnWait is how long a request waits for a transaction coordinator. Clients give up after 30 s; before that they are
// told to find the coordinator again.
const txnWait = 20 * time.Second

// txnCall is a client's request about transactions. It outlives the request's frame.
type txnCall struct {
	a           *API
	coordinator *txncoord.Coordinator
	request     *Request
}

// txnHandler makes a row of the table of APIs out of a method of txnCall, which gets the decoded request.
func txnHandler[Q wire.Message](answer func(txnCall, Q) (*Reply, Pending)) func(*API, *Request) (*Reply, Pending) {
	return func(a *API, r *Request) (*Reply, Pending) {
		q := wire.NewRequest(r.Header.Key).(Q)
		if err := r.decoded(q.Decode(r.body, r.Header.Version)); err != nil {
			return a.malformed(r, err), nil
		}
		return answer(newTxnCall(a, r), q)
	}
}

func newTxnCall(a *API, r *Request) txnCall {
	kept := &Request{Conn: r.Conn, Received: r.Received, Waited: r.Waited, Header: r.Header}
	return txnCall{a: a, coordinator: a.o.Transactions, request: kept}
}

// refusal is why the client may not use a transactional id, ErrNone if it may.
func (c txnCall) refusal(id string) kafka.ErrorCode {
	if code := c.lacks("TransactionalID", id); code != kafka.ErrNone {
		return code
	}
	if !c.a.hasTransactions() {
		return c.a.refuseTransaction(c.request)
	}
	return kafka.ErrNone
}

// lacks is the code for a client without the right that a field of the request needs, ErrNone for one that has it.
func (c txnCall) lacks(field, name string) kafka.ErrorCode {
	return c.a.refusal(c.request.Conn, c.request.Header.Key, field, name)
}

func (c txnCall) client() txn.Client {
	return txn.Client{Version: c.request.Header.Version, Connection: c.request.Conn.Number}
}

// told counts a refusal, names it in the log if it is the client's fault, and returns it as the wire has it.
func (c txnCall) told(id string, code kafka.ErrorCode) int16 {
	if code != kafka.ErrNone {
		c.a.fail(c.request)
		c.a.complain(c.request, code, "", whyRefused(id, code, c.a.settings().Transactions.MaxTimeout))
	}
	return int16(code)
}

func (c txnCall) now(answer wire.Message) (*Reply, Pending) { return respond(c.request, answer), nil }

func (c txnCall) later(work func(context.Context) wire.Message) (*Reply, Pending) {
	return nil, later(c.request, txnWait, work)
}

// await answers with what the coordinator says to a call. A call is handed over before this, in the order of the
// connection's requests.
func (c txnCall) await(call *txncoord.Call, answer func(value any, code kafka.ErrorCode) wire.Message) (*Reply, Pending) {
	return c.later(func(ctx context.Context) wire.Message {
		value, code := call.Wait(ctx, func(ctx context.Context) (kafka.ProducerID, error) { return c.a.drawProducerID(ctx) })
		if code == txn.ErrOldConnection {
			// A client that still waits asks again, on a new connection. An end without an answer is final for franz-go.
			return lastAnswer{answer(nil, kafka.ErrCoordinatorNotAvailable), "its EndTxn may be meant for an earlier transaction"}
		}
		return answer(value, code)
	})
}

// producerOf is the producer that a request names.
func producerOf(id int64, epoch int16) txn.Producer {
	return txn.Producer{ID: kafka.ProducerID(id), Epoch: kafka.ProducerEpoch(epoch)}
}
