package server

import (
	"container/list"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/latency"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/auth"
	"holdfast/internal/serving/api"
)

// conn is one client connection.
type conn struct {
	s  *Server
	nc net.Conn // to be closed, and for deadlines
	// stream carries the bytes: nc, or what encrypts it. It changes before the first request,
	// and in the handshake of a broker, when no reply is owed.
	stream net.Conn
	// gathering is `stream` for writing, if a client speaks TLS. Otherwise it is nil.
	gathering *gatheringConn
	socket    *socket // of nc; nil where it is none
	ip        string
	listener  *Listener
	api       api.Conn
	// reserved: there are as many connections as clients may have. This one has to
	// prove that it is a broker's.
	reserved bool
	owner    *kafka.BrokerID // whose a reserved connection has proven to be; the reader sets it under the server's lock
	place    *list.Element   // in the server's list of those that may have to make room
	// bare: it speaks without TLS where clients may not, and has to prove the same.
	bare    atomic.Bool
	shaking atomic.Pointer[handshake] // the TLS handshake under way

	// The reader's own: bytes [start, end) of buf are read and not used yet.
	buf        [smallFrame]byte
	start, end int
	sequence   sequence
	decrypter  decrypter

	reading, writing ioTimer
	latency          latencyTimer

	// These fields describe the connection for Server.Connections.
	identity          atomic.Pointer[identity]
	bytesIn, bytesOut atomic.Int64

	// Times in nanoseconds, 0 for none, for the watch.
	acceptedAt int64
	requests   atomic.Int64 // whole frames so far
	lastFrame  atomic.Int64
	frameSince atomic.Int64 // a frame has begun and is not whole
	frameSize  atomic.Int64 // of one that has memory reserved, else 0
	frameGot   atomic.Int64 // bytes of it so far
	frameHeld  atomic.Int64 // memory reserved for it
	seen       progress     // the watch's own
	writeSince atomic.Int64 // a reply is being written and makes no progress
	// finishSince: the client has ended its side, and replies are owed.
	finishSince atomic.Int64
	// leaving: the connection ends, and its reader sees to it that the last answers arrive.
	leaving atomic.Bool
	said    atomic.Bool // the log has heard why it ends
	half    bool        // leave has told the client; to be read after close

	wake   chan struct{} // capacity 1: something that the head of the queue waits for has happened
	room   chan struct{} // capacity 1: the queue has become shorter
	gone   chan struct{} // closed when the connection is
	once   sync.Once
	stop   atomic.Bool
	unread atomic.Int64 // bytes of replies that are ready and have not left
	// appended is what Options.Appended said when history last had to be waited for, or at the beginning.
	appended atomic.Int64
	// handling: the reader has a request whose answer is neither owed nor written yet.
	handling atomic.Bool
	// endWait is set while the reader waits for a reservation, and ends that wait.
	endWait atomic.Pointer[context.CancelFunc]

	// These wake the sleeping drainer, as do `wake` and `gone`. See writerState.
	more   chan struct{} // It carries a call to drain, and has capacity 1.
	retire chan struct{} // The watch ends the drainer through it. It has no capacity.
	alarm  clock.Timer   // It pokes at the deadline of the reply for which the drainer sleeps.
	begun  begunReply

	queue struct {
		sync.Mutex
		entries []entry // replies that are owed, in request order
		bytes   int     // of those that are ready
		asked   int     // bytes of the requests that they answer
		writer  writerState
	}
}

// entry is one owed reply: ready, or still waiting.
type entry struct {
	reply   *api.Reply
	pending api.Pending
	order   api.Order
	held    int64 // memory that stays reserved until the reply
	from    pool  // where held was taken
	asked   int   // bytes of the request
	since   int64 // when it came
	// response is the request's reservation, until the reply takes it over.
	response *reservation
	// histogram counts the request's latency. It is nil if the request is not timed.
	histogram *latency.Histogram
}

// readyMax bounds the replies of one connection that are ready and cannot leave yet, in
// bytes, and what is written with one system call: a client that asks and does not read
// holds no more than that and one reply. The reader waits.
const readyMax = 1 << 20

// size is how much memory a ready reply takes beyond its reservation.
func (e *entry) size() int {
	if e.reply == nil {
		return 0
	}
	return e.reply.Unreserved()
}

func newConn(s *Server, nc net.Conn, listener *Listener) *conn {
	noDelay(nc)
	c := &conn{s: s, nc: nc, stream: nc, socket: newSocket(nc), listener: listener,
		wake: make(chan struct{}, 1), room: make(chan struct{}, 1), gone: make(chan struct{}),
		more: make(chan struct{}, 1), retire: make(chan struct{})}
	c.alarm = s.o.Clock.AfterFunc(time.Hour, c.poke)
	c.alarm.Stop() // until somebody sets it
	c.reading.attach(c)
	c.writing.attach(c)
	c.decrypter.buffers = s.decryptBuffers
	c.sequence.wake = make(chan struct{}, 1)
	c.acceptedAt = s.ticks.Now()
	c.lastFrame.Store(c.acceptedAt)
	c.api = api.Conn{Listener: listener.Name, Login: listener.Login, Principal: kafka.Anonymous, Opened: s.o.Clock.Now(),
		Client: nc.RemoteAddr().String(), Local: nc.LocalAddr().String(), Wake: c.poke, Gone: c.gone, Quiet: c.isQuiet}
	if listener.guest.Principal != "" {
		c.api.Principal, c.api.Console = listener.guest.Principal, true
		c.api.SetUserGroups(listener.guest.Groups)
		c.api.SetDisplayName(listener.guest.DisplayName)
	}
	if s.o.Appended != nil {
		c.appended.Store(s.o.Appended())
	}
	if s.o.Accepted != nil {
		c.api.Number = s.o.Accepted.Add(1)
	}
	c.api.Owes, c.api.Answer = c.owes, c.answerHere
	c.api.Throttle.OnDelay = c.api.Usage.Throttled
	c.api.End = func(why string, details ...any) { c.closeFor(slog.LevelInfo, why, details...) }
	return c
}

// poke tells the goroutine that drains the queue to look again. It never waits.
func (c *conn) poke() {
	c.sequence.wakeReader()
	clock.Signal(c.wake)
}

// serve reads and begins requests until the connection ends.
func (c *conn) serve() {
	defer c.s.forget(c)
	defer c.api.Close()
	defer c.finishClose()
	defer c.decrypter.release()
	if c.listener.TLS != nil && !c.openTLS() {
		return
	}
	c.api.OnlyProof = c.reserved || c.bare.Load()
	for !c.stop.Load() {
		f, err := c.readFrame()
		if timedOut(err) && c.stop.Load() {
			break // the server is stopping: what is owed may still leave
		}
		if err != nil {
			c.endReading(err)
			return
		}
		if c.api.OnlyProof && !c.isProven() && !c.mayProve(&f) {
			c.refuseClient()
			c.release(&f)
			return
		}
		now := c.s.o.Clock.Now()
		c.frameSince.Store(0)
		c.lastFrame.Store(c.s.ticks.At(now))
		c.requests.Add(1)
		c.s.stats.BytesIn.Add(int64(len(f.bytes) + 4))
		c.bytesIn.Add(int64(len(f.bytes) + 4))
		c.api.Usage.Received(int64(len(f.bytes) + 4))
		c.handling.Store(true)
		if c.stop.Load() { // who stops the server may have seen nobody busy
			c.handling.Store(false)
			c.release(&f)
			break
		}
		if !c.isBroker() && !c.passesUnread(&f) && !c.s.unread.await(c.gone) {
			c.release(&f)
			return
		}
		reply, pending, err := c.begin(&f, now)
		e := entry{reply: reply, pending: pending, order: f.turn.order, asked: len(f.bytes), since: c.lastFrame.Load()}
		e.histogram = c.histogramOf(f.key, e.order)
		c.takeMemory(&e, &f)
		c.release(&f)
		if err != nil {
			c.explain(err)
			return
		}
		alive := c.answer(e)
		c.handling.Store(false)
		if !alive {
			return
		}
		if err := c.encryptForBroker(); err != nil {
			c.explain(err)
			return
		}
		if c.handOver() {
			return
		}
	}
	c.awaitQuiet()
	if c.hasInput() {
		c.halfClose()
	}
}

// encryptForBroker begins to encrypt the connection, if a broker's handshake has just agreed on that.
func (c *conn) encryptForBroker() error {
	encrypt := c.api.TakeEncryption()
	if encrypt == nil {
		return nil
	}
	if c.start != c.end { // A broker waits for the response, so somebody on the way has added these bytes.
		return auth.ErrAltered
	}
	c.frameSince.Store(c.s.ticks.Now()) // A TLS handshake has the time limit of a request.
	defer c.frameSince.Store(0)
	stream, err := encrypt(c.stream)
	if err == nil {
		c.stream = stream
	}
	return err
}

// endReading ends a connection from which no request can be read any more.
func (c *conn) endReading(err error) {
	c.explain(err)
	switch err {
	case io.EOF:
		c.finish()
	case errClientLeft, errNoResponseMemory:
		c.finish()
		c.halfClose() // its requests are unread
	}
}

// finish lets what is owed leave to a client that sends nothing more and perhaps
// still reads. What waits for something to happen is answered as it is, and changes
// that are not made yet are given up.
func (c *conn) finish() {
	c.finishSince.Store(c.s.ticks.Now())
	c.stop.Store(true)
	c.queue.Lock()
	for _, e := range c.queue.entries {
		if change, ok := e.pending.(api.Revocable); ok {
			change.Revoke()
		}
	}
	c.queue.Unlock()
	c.poke()
	c.awaitQuiet()
}

func (c *conn) begin(f *frame, now time.Time) (*api.Reply, api.Pending, error) {
	r := api.Request{Conn: &c.api, Received: now, Waited: f.turn.waited}
	if f.response != nil {
		f.response.clientSince.Store(0)
		r.Reserved, r.ResponseMax = f.response.bytes, c.s.responses.large.size
	}
	if err := r.Parse(f.bytes); err != nil {
		return nil, nil, &badFrame{err.Error()}
	}
	f.key = r.Header.Key
	c.decrypter.begin(c, len(f.bytes))
	defer c.decrypter.end()
	reply, pending := c.s.o.Handler.Begin(&r)
	c.noteIdentity(&r)
	c.leaveReserve()
	return reply, pending, nil
}

// timedOut reports whether err is a read deadline.
func timedOut(err error) bool {
	n, ok := errors.AsType[net.Error](err)
	return ok && n.Timeout()
}

// takeMemory moves to the entry what it needs of its frame's memory.
func (c *conn) takeMemory(e *entry, f *frame) {
	e.response, f.response = f.response, nil
	switch {
	case e.pending == nil:
		c.letGo(e)
	case e.response == nil && e.pending.Holds():
		e.held, e.from = c.hold(f)
	}
}

// hold takes the frame's reservation over, or makes one for a frame that was
// small enough to need none: the decoded body of the request lives on. It waits
// for memory, and with it this connection's next request.
func (c *conn) hold(f *frame) (held int64, from pool) {
	if f.reserved > 0 {
		held, from = f.reserved, f.from
		f.reserved = 0
		return held, from
	}
	key := kafka.APIKey(binary.BigEndian.Uint16(f.bytes))
	_, factor := c.s.o.Handler.Limits(&c.api, key)
	from = c.memory()
	held = min(int64(len(f.bytes)*factor), from.size)
	if held == 0 || c.s.acquire(from, held) != nil {
		return 0, from // stopping
	}
	return held, from
}

func (c *conn) isBroker() bool {
	_, is := c.api.Peer()
	return is
}

// memory is the pool that this connection's requests are counted against.
func (c *conn) memory() pool {
	if c.isBroker() {
		return c.s.brokers
	}
	return c.s.memory
}

// letGo releases the memory of an entry's request. Its reply, if it has one, keeps what it needs of the reservation.
func (c *conn) letGo(e *entry) {
	if e.response != nil && e.reply != nil {
		e.response.handTo(e.reply)
	} else {
		e.response.release()
	}
	e.response = nil
	if e.held > 0 {
		e.from.Release(e.held)
		e.held = 0
	}
}

// explain logs why a connection ends when the reason is worth a line.
func (c *conn) explain(err error) {
	bad, isBad := errors.AsType[*badFrame](err)
	switch {
	case isBad:
		c.s.stats.BadFrames.Add(1)
		c.logClose(slog.LevelWarn, "bad request", "reason", bad.reason)
	case errors.Is(err, auth.ErrAltered):
		c.s.stats.BadFrames.Add(1)
		who, _ := c.api.Peer()
		c.logClose(slog.LevelWarn, auth.ErrAltered.Error(), "broker", who.Broker)
	case err == errClientLeft:
		c.logClose(slog.LevelInfo, errClientLeft.Error())
	case err == errNoResponseMemory:
		c.logClose(slog.LevelWarn, errNoResponseMemory.Error(), "waited", responseWaitMax)
	case errors.Is(err, io.ErrUnexpectedEOF) && !c.stop.Load():
		c.s.stats.BadFrames.Add(1)
		c.logClose(slog.LevelInfo, "it ended in the middle of a request")
	case errors.Is(err, io.EOF), errors.Is(err, net.ErrClosed), c.stop.Load():
	case isNetworks(err):
		c.s.o.Log.Debug("connection ended", "client", c.api.Client, "error", err)
	default:
		c.logClose(slog.LevelWarn, "its requests cannot be read", "error", err)
	}
}

// isNetworks reports whether err says that the other side, or the way there, has ended the connection.
func isNetworks(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op != "local error" // which is what TLS calls a record that it refuses
}

// answer owes the client one more reply. What is ready and first in line is
// written here, by the reader; the rest goes through the queue. It reports
// whether the connection lives on.
func (c *conn) answer(e entry) bool {
	var due time.Time
	if c.idle() {
		if e.reply == nil {
			e.reply, _ = e.pending.Finish(false)
			if e.reply == nil {
				due = e.pending.Deadline()
			}
		}
		if e.reply != nil {
			c.letGo(&e)
		}
		if e.reply != nil {
			c.latency.add(&e)
			return c.write(e.reply)
		}
	}
	return c.push(e, due)
}

func (c *conn) idle() bool {
	c.queue.Lock()
	defer c.queue.Unlock()
	return !c.queue.writer.isOwed()
}

// push queues e and waits while the queue is full. due, when it is set, says that e was not
// ready a moment ago: nobody need be woken to look again before something happens, or then.
func (c *conn) push(e entry, due time.Time) bool {
	for {
		c.queue.Lock()
		if n := len(c.queue.entries); n == 0 || n < c.s.o.Limits.Parked && c.queue.bytes+e.size() <= readyMax {
			c.queue.entries = append(c.queue.entries, e)
			c.queue.bytes += e.size()
			c.queue.asked += e.asked
			pressed := c.pressedLocked()
			c.owes(e.size())
			action := c.queue.writer.queued(!due.IsZero() && !c.stop.Load())
			c.queue.Unlock()
			switch action {
			case setAlarm:
				c.alarm.Reset(max(0, due.Sub(c.s.o.Clock.Now())))
				if c.isGone() {
					c.alarm.Stop() // nobody else does any more
				}
			case callDrainer:
				c.more <- struct{}{}
			case startDrainer:
				c.startDraining()
			}
			return !pressed || c.ease()
		}
		c.queue.Unlock()
		select {
		case <-c.room:
		case <-c.gone:
			c.drop(&e)
			return false
		}
	}
}

// startDraining makes a goroutine that drains the queue.
func (c *conn) startDraining() {
	c.s.group.Go(func() {
		for c.drain() && c.sleep() {
		}
	})
}

// sleep waits until there is more to drain. It returns false if the drainer's goroutine should end.
func (c *conn) sleep() bool {
	for {
		isPoked := false
		select {
		case <-c.more:
			return true
		case <-c.wake:
			isPoked = true
		case <-c.retire:
		case <-c.gone:
		}
		c.queue.Lock()
		action := c.queue.writer.woke(isPoked)
		c.queue.Unlock()
		switch action {
		case awaitCall:
			<-c.more
			return true
		case drainNow:
			return true
		case endDrainer:
			return false
		}
	}
}

// batchMax is how many ready replies are written with one system call.
const batchMax = 32

// drain writes owed replies in order until none is left. It is false when the
// connection has ended.
func (c *conn) drain() bool {
	if !c.writeBegun() {
		c.abandon()
		return false
	}
	var batch [batchMax]*api.Reply
	for {
		n, more := c.takeReady(batch[:0])
		if len(n) > 0 {
			if !c.writeAll(n) {
				c.abandon()
				return false
			}
			continue
		}
		if !more {
			return true
		}
		if !c.awaitHead() {
			c.abandon()
			return false
		}
	}
}

// takeReady removes the ready replies at the head of the queue. more is false
// when the queue was empty; draining has then ended.
func (c *conn) takeReady(dst []*api.Reply) (ready []*api.Reply, more bool) {
	for bytes := 0; len(dst) < batchMax && bytes < readyMax; {
		c.queue.Lock()
		if len(c.queue.entries) == 0 {
			if len(dst) == 0 {
				c.queue.writer.drained()
				c.queue.Unlock()
				c.freed()
				return dst, false
			}
			c.queue.Unlock()
			return dst, true
		}
		head := c.queue.entries[0]
		c.queue.Unlock()
		if !c.finishHead(&head) {
			return dst, true
		}
		dst, bytes = append(dst, head.reply), bytes+head.size()
		if !head.reply.Plain() {
			return dst, true
		}
	}
	return dst, true
}

// finishHead reports whether the first entry's reply is ready. If so, it sets head.reply and removes the entry. Only the
// caller removes entries, so the head stays the head.
func (c *conn) finishHead(head *entry) bool {
	if head.reply == nil {
		now := c.s.o.Clock.Now()
		head.reply, _ = head.pending.Finish(c.expired(head.pending, now))
		if head.reply == nil {
			return false
		}
		if head.order == api.Parks {
			c.latency.polledAt = c.s.ticks.At(now)
		}
	}
	c.latency.add(head)
	c.pop()
	c.letGo(head)
	return true
}

func (c *conn) pop() {
	c.queue.Lock()
	size := c.queue.entries[0].size()
	c.queue.bytes -= size
	c.queue.asked -= c.queue.entries[0].asked
	rest := copy(c.queue.entries, c.queue.entries[1:])
	c.queue.entries[rest] = entry{}
	c.queue.entries = c.queue.entries[:rest]
	c.queue.Unlock()
	c.owes(-size)
	c.freed()
}

// freed tells the reader that the queue has become shorter. It never waits.
func (c *conn) freed() { clock.Signal(c.room) }

func (c *conn) expired(p api.Pending, now time.Time) bool {
	return c.stop.Load() && p.Idle() || !now.Before(p.Deadline())
}

// awaitHead waits until the reply at the head of the queue may be ready.
func (c *conn) awaitHead() bool {
	c.queue.Lock()
	head := c.queue.entries[0].pending
	c.queue.Unlock()
	select { // the common case needs no timer
	case <-c.wake:
		return true
	default:
	}
	t := c.s.o.Clock.NewTimer(max(0, head.Deadline().Sub(c.s.o.Clock.Now())))
	defer t.Stop()
	select {
	case <-c.wake:
		return true
	case <-t.C():
		return true
	case <-c.gone:
		return false
	}
}

// abandon drops what is still owed: the connection is gone.
func (c *conn) abandon() {
	c.close()
	c.queue.Lock()
	entries, bytes := c.queue.entries, c.queue.bytes
	c.queue.entries, c.queue.bytes, c.queue.asked = nil, 0, 0
	c.queue.writer.abandoned()
	c.queue.Unlock()
	c.owes(-bytes)
	for i := range entries {
		c.drop(&entries[i])
	}
}

// drop gives up what an entry holds: its reply will not be sent.
func (c *conn) drop(e *entry) {
	if e.reply != nil {
		e.reply.Release()
	}
	if e.pending != nil {
		e.pending.Abandon()
	}
	c.letGo(e)
}

// busy reports whether the connection has something to do before it can close.
func (c *conn) busy() bool { return c.leaving.Load() || c.owing() }

// owing reports whether replies are owed or being written.
func (c *conn) owing() bool {
	c.queue.Lock()
	defer c.queue.Unlock()
	return c.queue.writer.isOwed() || c.writeSince.Load() != 0 || c.handling.Load()
}

// stopReading ends the reader at the next frame boundary.
func (c *conn) stopReading() {
	c.leaving.Store(c.requests.Load() > 0)
	c.stop.Store(true)
	_ = c.nc.SetReadDeadline(c.s.o.Clock.Now())
	c.endReservationWait()
	c.poke()  // what may wait for ever is answered now
	c.freed() // the reader may sit out its client's silence
}

// awaitQuiet lets owed replies leave before the connection closes.
func (c *conn) awaitQuiet() {
	for c.owing() {
		select {
		case <-c.room:
		case <-c.gone:
			return
		}
	}
}

func (c *conn) isGone() bool {
	select {
	case <-c.gone:
		return true
	default:
		return false
	}
}

// close ends the connection at once, unless it ends by itself.
func (c *conn) close() {
	c.once.Do(func() {
		close(c.gone)
		c.endReservationWait()
		c.alarm.Stop()
		if c.stop.Load() && c.requests.Load() == 0 {
			vnet.ResetOnClose(c.nc)
		}
		_ = c.nc.Close()
	})
}
