package api

import (
	"bytes"
	"context"
	"strings"
	"sync/atomic"
	"time"

	"holdfast/internal/protocol/wire"
	"holdfast/internal/storage/producer"
)

// verifyQueue holds a connection's produce requests that are not appended yet, because they or earlier requests
// wait for transaction verification. The verifications run concurrently, so that those that add partitions share
// one flush on the coordinator. The batches are appended in arrival order. Only the connection's reader goroutine
// may call the methods.
type verifyQueue struct {
	length atomic.Int32
	last   <-chan struct{} // Closed when the newest request has left the queue. It is nil before the first request.
	init   <-chan struct{} // Closed when the newest InitProducerId with a transactional id has completed. It may be nil.
}

// verifyQueueMax is the capacity of a verifyQueue, which equals the most requests that a producer has in flight. A
// further request blocks the connection's reader.
const verifyQueueMax = producer.Remembered

func (l *verifyQueue) isBusy() bool { return l.length.Load() > 0 }

func (l *verifyQueue) hasRoom() bool { return l.length.Load() < verifyQueueMax }

// awaitInit blocks the connection's reader until a pending InitProducerId has completed, because that request may
// change the producer epoch. The API table cannot express this ordering, since an InitProducerId without a
// transactional id needs none.
func (l *verifyQueue) awaitInit(r *Request) {
	awaitInReader(r, l.init)
	l.init = nil
}

// beginInit blocks the connection's reader until earlier batches are appended and any earlier InitProducerId has
// completed. The caller must close the returned channel when its own InitProducerId completes.
func (l *verifyQueue) beginInit(r *Request) chan<- struct{} {
	l.awaitInit(r)
	awaitInReader(r, l.last)
	done := make(chan struct{})
	l.init = done
	return done
}

func awaitInReader(r *Request, done <-chan struct{}) {
	if done != nil {
		r.waits(true)
		<-done
		r.waits(false)
	}
}

// await verifies a produce request synchronously in the connection's reader, and then waits until the queue is
// empty.
func (l *verifyQueue) await(p *producing) {
	ctx, cancel := inReader()
	defer cancel()
	p.claims.verify(ctx, p)
	if l.last != nil {
		<-l.last
	}
}

// enter adds a produce request that expects a response to the queue, and starts its verification. It copies the
// records and the client id, because the reader reuses the request buffer.
func (l *verifyQueue) enter(p *producing, q wire.ProduceRequest) *queuedProduce {
	for i := range q.Topics {
		for j := range q.Topics[i].Partitions {
			in := &q.Topics[i].Partitions[j]
			in.Records = bytes.Clone(in.Records)
		}
	}
	clientID := strings.Clone(p.request.clientID())
	p.request.Header.ClientID = &clientID
	v := &queuedProduce{p: p, q: q, before: l.last, appended: make(chan struct{})}
	l.last = v.appended
	l.length.Add(1)
	v.start()
	return v
}

// queuedProduce is a produce request in a verifyQueue. Until `appended` is closed, the field p belongs to the
// goroutine that executes run.
type queuedProduce struct {
	p         *producing
	q         wire.ProduceRequest
	before    <-chan struct{} // Closed when the preceding request has left the queue.
	appended  chan struct{}
	closeConn bool               // The result of appendAll: true if the connection must be closed.
	cancel    context.CancelFunc // Cancels the verification.
}

func (v *queuedProduce) run(ctx context.Context) {
	defer v.cancel()
	p, conn := v.p, v.p.request.Conn
	p.claims.verify(ctx, p)
	if v.before != nil {
		<-v.before
	}
	// Skip the append if the client has disconnected. It may have aborted since, and in transaction version 1 the
	// batches would join its next transaction.
	if !isClosed(conn.Gone) {
		v.closeConn = p.appendAll(&v.q)
		conn.inOrder.begin(p)
		p.a.o.Flusher.Flush()
	}
	v.q.Topics = nil
	conn.inOrder.line.length.Add(-1)
	close(v.appended)
	conn.Wake()
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Finish implements Pending.
func (v *queuedProduce) Finish(expired bool) (*Reply, bool) {
	switch appended := isClosed(v.appended); {
	case !appended && !expired:
		return nil, false
	case !appended: // The outcome is unknown, so no error code would be correct.
		v.Abandon()
		return dropFor("a verification has not ended although its time is up"), true
	case v.closeConn:
		v.Abandon()
		return v.p.drop(v.q.Acks), true
	}
	return v.p.Finish(expired)
}

// Deadline implements Pending. Verification has its own timeout, and the produce request's timeout applies after
// the append.
func (v *queuedProduce) Deadline() time.Time {
	if isClosed(v.appended) {
		return v.p.Deadline()
	}
	return v.p.request.Received.Add(verifyQueueMax * commandWait)
}

// Abandon implements Pending.
func (v *queuedProduce) Abandon() {
	v.cancel()
	v.p.Abandon()
}

// Holds implements Pending. It returns true, because the request holds a copy of its records.
func (v *queuedProduce) Holds() bool { return true }

// Idle implements Pending.
func (v *queuedProduce) Idle() bool { return false }

// Settled implements Settling.
func (v *queuedProduce) Settled(now time.Time) bool { return isClosed(v.appended) && v.p.Settled(now) }
