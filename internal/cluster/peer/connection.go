package peer

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"holdfast/internal/config"
	"holdfast/internal/platform/clock"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/security/auth"
	"holdfast/internal/security/auth/seal"
)

// connection is one proven connection.
type connection struct {
	l  *link
	nc net.Conn // to be closed, and for deadlines
	// stream carries the bytes: nc, or what encrypts it.
	stream net.Conn
	in     *bufio.Reader // the reader's own
	self   auth.Identity // as it was proven
	other  auth.Identity
	epoch  atomic.Int64 // see Loss.Epoch
	gone   chan struct{}
	silent chan struct{} // has its link end it
	ticks  clock.Ticks
	// heard is when bytes last came.
	heard atomic.Int64
	// used: something was answered after the proof, which was at proven.
	used   atomic.Bool
	proven int64

	mu struct {
		sync.Mutex
		last    int32 // correlation id
		waiting map[int32]*exchange
		err     error // why it ended; set once
	}
}

// readBytes is how much is read at once; what is longer goes to its place directly. Most answers but those to fetches are short.
func readBytes(of Purpose) int {
	if of == Data {
		return 32 << 10
	}
	return 2 << 10
}

func newConnection(l *link, nc net.Conn) *connection {
	c := &connection{l: l, nc: nc, stream: nc, ticks: clock.NewTicks(l.p.o.Env.Clock), gone: make(chan struct{})}
	c.in, c.silent = bufio.NewReaderSize(nc, readBytes(l.key.purpose)), make(chan struct{}, 1)
	c.epoch.Store(-1)
	c.mu.waiting = make(map[int32]*exchange)
	return c
}

func (c *connection) now() time.Time { return c.l.p.o.Env.Clock.Now() }

// proofFrameMax bounds the answers to the proof, in bytes.
const proofFrameMax = 16 << 10

// prove runs the handshake as the side that has connected.
func (c *connection) prove(want kafka.BrokerID) error {
	p := c.l.p
	if err := c.nc.SetDeadline(c.now().Add(proofMax)); err != nil {
		return err
	}
	c.self = p.o.Self()
	hello := auth.Hello{Identity: c.self, Sealed: !p.o.Trusted && !config.IsLoopback(c.nc.RemoteAddr().String()), TLS: true}
	if p.o.Encryption.PlainProbes && c.l.key.purpose == probing {
		hello.Sealed = false
	}
	p.o.Env.Rand.Read(hello.Nonce[:])
	if p.o.Greets != nil {
		p.o.Greets(hello.Nonce)
	}
	secret := p.o.Secret()
	machine := auth.Start(secret, hello, want)
	var challenge wire.BrokerHelloResponse
	err := c.ask(wire.KeyBrokerHello, &wire.BrokerHelloRequest{BrokerID: int32(hello.Broker), ClusterID: hello.Cluster,
		Nonce: hello.Nonce[:], Sealed: hello.Sealed, Founding: int64(hello.Founding), Probe: c.l.key.purpose == probing,
		TLS: hello.TLS}, &challenge)
	if err != nil {
		return err
	}
	founding := kafka.Founding(challenge.Founding)
	noticed := secret.Noticed(challenge.Notice, hello.Nonce, hello.Cluster, founding)
	if err := refusal(challenge.ErrorCode, challenge.ErrorMessage); err != nil {
		if p.o.Greeted != nil && p.o.Greeted(hello.Nonce) {
			return ErrSelf
		}
		if refused, ok := errors.AsType[*auth.RefusedError](err); ok {
			refused.Cluster = challenge.ClusterID
			if noticed {
				refused.Founding = founding
			}
		}
		return err
	}
	got := auth.Challenge{Identity: auth.Identity{Broker: kafka.BrokerID(challenge.BrokerID), Cluster: challenge.ClusterID, Founding: founding}, Listener: challenge.Listener, Sealed: challenge.Sealed}
	if copy(got.Nonce[:], challenge.Nonce) != len(got.Nonce) || len(challenge.Nonce) != len(got.Nonce) {
		return auth.ErrProof
	}
	got.TLS = challenge.TLS
	proof, err := machine.Challenged(got)
	if err != nil {
		if refused, ok := errors.AsType[*auth.RefusedError](err); ok && !noticed {
			refused.Founding = 0 // a stranger may say so
		}
		return err
	}
	if machine.NeedsTLS() {
		stream, binding, err := p.o.Encryption.Client(c.nc)
		if err == nil {
			err = c.switchTo(stream)
		}
		if err != nil {
			return err
		}
		proof = machine.Bind(binding)
	}
	return c.exchangeProofs(machine, proof)
}

// exchangeProofs is the second half of the handshake.
func (c *connection) exchangeProofs(machine *auth.Initiator, proof auth.Proof) (err error) {
	var proven wire.BrokerProofResponse
	if err := c.ask(wire.KeyBrokerProof, &wire.BrokerProofRequest{Proof: proof[:]}, &proven); err != nil {
		return err
	}
	if err := refusal(proven.ErrorCode, proven.ErrorMessage); err != nil {
		return err
	}
	var theirs auth.Proof
	if len(proven.Proof) != len(theirs) {
		return auth.ErrProof
	}
	copy(theirs[:], proven.Proof)
	if c.other, err = machine.Proved(theirs); err != nil {
		return err
	}
	if c.in.Buffered() > 0 { // nothing was asked since
		return auth.ErrAltered
	}
	c.proven = c.ticks.Now()
	c.heard.Store(c.proven)
	return c.nc.SetDeadline(time.Time{})
}

// switchTo continues the connection on another stream, between a response and the next request.
func (c *connection) switchTo(stream net.Conn) error {
	if c.in.Buffered() > 0 { // nothing was asked since
		return auth.ErrAltered
	}
	c.stream = stream
	c.in.Reset(stream)
	return nil
}

// isOutdated reports whether the next request needs a new connection: what was proven is not true any more, or the keys
// should be replaced and no request would be lost by that.
func (c *connection) isOutdated() bool {
	if c.self != c.l.p.o.Self() {
		return true
	}
	if !seal.NeedsRenewal(c.stream) {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.mu.waiting) == 0
}

// refusal is the error that the other side has answered with.
func refusal(code int16, message *string) error {
	if code == int16(kafka.ErrNone) {
		return nil
	}
	why := "refused"
	if message != nil {
		why = *message
	}
	return &auth.RefusedError{Code: kafka.ErrorCode(code), Reason: why}
}

// ask sends one request and reads its answer, before anything is pipelined.
func (c *connection) ask(key kafka.APIKey, request, response wire.Message) error {
	return c.askAt(key, 0, request, response)
}

// askAt is like ask, with the given version of the request.
func (c *connection) askAt(key kafka.APIKey, version int16, request, response wire.Message) error {
	e := c.l.exchange(&Call{Key: key, Version: version, Request: request}, nil)
	if _, err := c.stream.Write(e.sent); err != nil {
		return err
	}
	body, err := wire.ReadResponseBody(c.in, key, version, proofFrameMax)
	if err != nil {
		return err
	}
	return response.Decode(body, version)
}

// send writes requests with one system call. What nobody waits for any more is not
// sent.
func (c *connection) send(list []*exchange) {
	now, epoch := c.now(), c.l.p.epoch(c.other.Broker)
	for _, e := range list {
		e.epoch = epoch
	}
	out, refused, err := c.await(list, now)
	for _, e := range refused {
		e.answer(nil, err)
	}
	if len(out) == 0 {
		return
	}
	err = c.nc.SetWriteDeadline(now.Add(writeMax))
	if err == nil {
		err = seal.WriteAll(c.stream, out)
	}
	if err != nil {
		c.fail(err)
	}
}

// await enters requests among those that wait for an answer. It returns the bytes
// to write, and what cannot be sent with the reason.
func (c *connection) await(list []*exchange, now time.Time) (out net.Buffers, refused []*exchange, why error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range list {
		switch {
		case c.mu.err != nil:
			refused, why = append(refused, e), c.lost(c.mu.err)
		case len(c.mu.waiting) >= waitingMax:
			refused, why = append(refused, e), ErrBusy
		case !e.dead.Load():
			c.mu.last++
			binary.BigEndian.PutUint32(e.sent[correlationAt:], uint32(c.mu.last))
			e.sentAt.Store(c.ticks.At(now))
			c.mu.waiting[c.mu.last] = e
			out = append(out, e.sent)
		}
	}
	return out, refused, why
}

func (c *connection) lost(cause error) error {
	return fmt.Errorf("broker %d: %w: %w", c.other.Broker, ErrLost, cause)
}

// fail ends the connection; who waits is told. Only the first reason counts.
func (c *connection) fail(err error) {
	c.mu.Lock()
	if c.mu.err != nil {
		c.mu.Unlock()
		return
	}
	c.mu.err = err
	waiting := c.mu.waiting
	c.mu.waiting = nil
	c.mu.Unlock()
	close(c.gone)
	_ = c.nc.Close()
	for _, e := range waiting {
		e.answer(nil, c.lost(err))
	}
}

const (
	// underWay is how old an answer may be when it comes: it says that the broker was heard
	// then.
	underWay = 250 * time.Millisecond
	// deafAfter is how long a heartbeat is unanswered when the broker counts as cut off.
	deafAfter = time.Second
)

// takeBack is for a command that nobody waits for any more. While brokers are cut off from
// each other the kernel keeps it, and sends it when they are not, however late that is: the
// connection ends, and the command with it. Others on it are asked for again, or their
// outcome is unknown, so that this needs proof; it looks again until the command is
// answered, or the broker is heard or not.
func (l *link) takeBack(e *exchange) {
	c := l.ready.Load()
	if !l.key.purpose.carriesCommands() || c == nil || !c.awaits(e) {
		return
	}
	beats := l.p.For(l.key.broker, Heartbeat).l.ready.Load()
	if beats == nil {
		beats = c
	}
	came := time.Duration(c.ticks.Now()-e.sentAt.Load()) - underWay
	switch {
	case min(c.silence(), beats.silence()) < came: // it was heard since
	case beats.unanswered() > deafAfter:
		vnet.ResetOnClose(c.nc)
		c.fail(errSilent)
	default:
		l.p.o.Env.Clock.AfterFunc(underWay, func() { l.takeBack(e) })
	}
}

func (c *connection) awaits(e *exchange) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.waiting[int32(binary.BigEndian.Uint32(e.sent[correlationAt:]))] == e
}

// silence is how long nothing has come.
func (c *connection) silence() time.Duration { return time.Duration(c.ticks.Now() - c.heard.Load()) }

// unanswered is how long the oldest request has waited for its answer.
func (c *connection) unanswered() (longest time.Duration) {
	now := c.ticks.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.mu.waiting {
		longest = max(longest, time.Duration(now-e.sentAt.Load()))
	}
	return longest
}

func (c *connection) failure() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.err
}

// isSilent reports whether nothing comes on a connection although something should
// have come long ago. It does not take long where the broker has made a new connection, or
// taken one, since anything came on this one: its machine had vanished and told nobody, and
// the kernel here tries less and less often to reach it. A broker that is only slow loses no
// more than one connection by that: the next one has to have answered first, or to be old.
func (c *connection) isSilent() bool {
	now, heard := c.now(), c.heard.Load()
	limit, prompt := silenceMax(c.l.key.purpose), int64(promptMax(c.l.key.purpose))
	reached := c.l.reached.Load()
	known := c.used.Load() || c.ticks.At(now)-c.proven > int64(callMax)
	replaced := prompt > 0 && known && reached != nil && c.ticks.At(*reached) > heard && c.ticks.At(now)-c.ticks.At(*reached) > prompt
	silent := false
	c.mu.Lock()
	for _, e := range c.mu.waiting {
		sent := e.sentAt.Load()
		late := now.Sub(e.deadline) > 0 && c.ticks.At(now)-sent > int64(limit)
		silent = silent || late && heard <= sent || replaced && c.ticks.At(now)-sent > prompt
	}
	c.mu.Unlock()
	return silent
}

// readAll hands out answers until the connection ends.
func (c *connection) readAll() {
	for {
		if err := c.readOne(); err != nil {
			c.fail(err)
			return
		}
	}
}

// readOne reads one answer and gives it to who waits for it.
func (c *connection) readOne() error {
	var head [8]byte // length and correlation id
	if _, err := io.ReadFull(c.in, head[:]); err != nil {
		return err
	}
	c.heard.Store(c.ticks.Now())
	size := int(int32(binary.BigEndian.Uint32(head[:])))
	if size < 4 || size > answerMax {
		return fmt.Errorf("an answer of %d bytes, at most %d", size, answerMax)
	}
	id := int32(binary.BigEndian.Uint32(head[4:]))
	c.mu.Lock()
	e := c.mu.waiting[id]
	delete(c.mu.waiting, id)
	c.mu.Unlock()
	if e == nil {
		return fmt.Errorf("an answer without a request, correlation id %d", id)
	}
	frame := room(e, size)
	copy(frame, head[4:])
	if _, err := io.ReadFull(c.in, frame[4:]); err != nil {
		e.answer(nil, c.lost(err))
		return err
	}
	c.heard.Store(c.ticks.Now())
	c.epoch.Store(int64(e.epoch))
	c.used.Store(true)
	e.answer(frame, nil)
	return nil
}

// room is the caller's buffer, or a new one.
func room(e *exchange, size int) []byte {
	if cap(e.buffer) < size {
		e.buffer = make([]byte, size)
	}
	e.buffer = e.buffer[:size]
	return e.buffer
}

// isEnd reports whether err is the end of a connection rather than the failure to
// make one.
func isEnd(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}
