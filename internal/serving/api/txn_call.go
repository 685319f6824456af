package api

import (
	"context"
	"time"

	"holdfast/internal/coordinator/txn"
	"holdfast/internal/coordinator/txnsvc"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
)

// txnWait is how long a request waits for the transaction coordinator. It is shorter than the clients' 30 s
// timeout, so that they get an error that makes them rediscover the coordinator.
const txnWait = 20 * time.Second

// txnCall is a client's request to the transaction coordinator. It stays valid after the request's buffer has been
// reused.
type txnCall struct {
	a           *API
	coordinator *txnsvc.Coordinator
	request     *Request
}

// txnHandler adapts a txnCall method into a handler for the API table. The handler decodes the request and passes
// it to the method.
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
	kept := &Request{Conn: r.Conn, Received: r.Received, Waited: r.Waited, Reserved: r.Reserved, Header: r.Header}
	return txnCall{a: a, coordinator: a.o.Transactions, request: kept}
}

// refusal returns the error code if the client may not use the transactional id, and ErrNone otherwise.
func (c txnCall) refusal(id string) kafka.ErrorCode { return c.authorize("TransactionalID", id) }

// authorize checks the permission that the given request field requires on the named resource. It returns ErrNone
// or the authorization error.
func (c txnCall) authorize(field, name string) kafka.ErrorCode {
	return c.a.refusal(c.request.Conn, c.request.Header.Key, field, name)
}

func (c txnCall) client() txn.Client {
	return txn.Client{Version: c.request.Header.Version, Connection: c.request.Conn.Number}
}

// reportCode returns the error code as a wire value. It also counts any error, and logs the error if the client
// caused it.
func (c txnCall) reportCode(id string, code kafka.ErrorCode) int16 {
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

// await responds asynchronously with the coordinator's result for the call. The call has already been submitted, so
// that calls reach the coordinator in the order of the connection's requests.
func (c txnCall) await(call *txnsvc.Call, answer func(value any, code kafka.ErrorCode) wire.Message) (*Reply, Pending) {
	return c.later(func(ctx context.Context) wire.Message {
		value, code := call.Wait(ctx, func(ctx context.Context) (kafka.ProducerID, error) { return c.a.drawProducerID(ctx) })
		if code == txn.ErrOldConnection {
			// Respond before closing, so that a waiting client retries on a new connection. franz-go treats a close
			// without a response as fatal.
			return lastAnswer{answer(nil, kafka.ErrCoordinatorNotAvailable), "its EndTxn may be meant for an earlier transaction"}
		}
		return answer(value, code)
	})
}

// producerOf converts the producer id and epoch of a request into a txn.Producer.
func producerOf(id int64, epoch int16) txn.Producer {
	return txn.Producer{ID: kafka.ProducerID(id), Epoch: kafka.ProducerEpoch(epoch)}
}
