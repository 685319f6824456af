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

// line has the produce requests of a connection whose batches are not appended yet, because they or earlier ones wait for a
// verification. The verifications run side by side, so that those which add partitions share the coordinator's flush. The
// batches are appended in the order in which they came. Its methods are the reader's.
type line struct {
	length atomic.Int32
	last   <-chan struct{} // closed when the newest request has left the line; nil before the first
	init   <-chan struct{} // closed when the newest InitProducerId with a transactional id has its outcome; may be nil
}

// lineMax is as many requests as a producer has under way. With one more the reader waits.
const lineMax = producer.Remembered

func (l *line) isBusy() bool { return l.length.Load() > 0 }

func (l *line) hasRoom() bool { return l.length.Load() < lineMax }

// awaitInit has the reader wait for the outcome of an InitProducerId, which may change the producer's epoch. The table of APIs
// cannot ask for that: without a transactional id such a request waits for nothing, and nothing waits for it.
func (l *line) awaitInit(r *Request) {
	awaitInReader(r, l.init)
	l.init = nil
}

// beginInit has the reader wait for earlier batches and an earlier InitProducerId. The caller closes the channel at its outcome.
func (l *line) beginInit(r *Request) chan<- struct{} {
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

// await has the reader verify a request itself, and wait until the line is empty.
func (l *line) await(p *producing) {
	ctx, cancel := inReader()
	defer cancel()
	p.claims.verify(ctx, p)
	if l.last != nil {
		<-l.last
	}
}

// enter takes over a request that wants an answer. The reader gives its frame back, so what points into that is copied.
func (l *line) enter(p *producing, q wire.ProduceRequest) *verifying {
	for i := range q.Topics {
		for j := range q.Topics[i].Partitions {
			in := &q.Topics[i].Partitions[j]
			in.Records = bytes.Clone(in.Records)
		}
	}
	clientID := strings.Clone(p.request.clientID())
	p.request.Header.ClientID = &clientID
	v := &verifying{p: p, q: q, before: l.last, appended: make(chan struct{})}
	l.last = v.appended
	l.length.Add(1)
	v.start()
	return v
}

// verifying is a produce request that has entered a line. Until appended is closed, p is run's.
type verifying struct {
	p         *producing
	q         wire.ProduceRequest
	before    <-chan struct{} // line.last when it entered
	appended  chan struct{}
	closeConn bool               // see appendAll
	cancel    context.CancelFunc // ends the verification
}

func (v *verifying) run(ctx context.Context) {
	defer v.cancel()
	p, conn := v.p, v.p.request.Conn
	p.claims.verify(ctx, p)
	if v.before != nil {
		<-v.before
	}
	if !isClosed(conn.Gone) { // else its client may have aborted by now, and in version 1 the batches would join its next transaction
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
func (v *verifying) Finish(expired bool) (*Reply, bool) {
	switch appended := isClosed(v.appended); {
	case !appended && !expired:
		return nil, false
	case !appended: // nothing true can be said
		v.Abandon()
		return dropFor("a verification has not ended although its time is up"), true
	case v.closeConn:
		v.Abandon()
		return v.p.drop(v.q.Acks), true
	}
	return v.p.Finish(expired)
}

// Deadline implements Pending. Verifications end by themselves, and the request's own timeout counts afterwards.
func (v *verifying) Deadline() time.Time {
	if isClosed(v.appended) {
		return v.p.Deadline()
	}
	return v.p.request.Received.Add(lineMax * commandWait)
}

// Abandon implements Pending.
func (v *verifying) Abandon() {
	v.cancel()
	v.p.Abandon()
}

// Holds implements Pending: the records were copied.
func (v *verifying) Holds() bool { return true }

// Idle implements Pending.
func (v *verifying) Idle() bool { return false }

// Settled implements Settling.
func (v *verifying) Settled(now time.Time) bool { return isClosed(v.appended) && v.p.Settled(now) }
