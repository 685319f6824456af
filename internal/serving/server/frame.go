package server

import (
	"encoding/binary"
	"fmt"
	"io"
	"math/bits"
	"sync"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/protocol/wire"
	"holdfast/internal/serving/api"
)

// smallFrame is the largest frame, with its four length bytes, that is handled
// where it was read, in the connection's own buffer.
const smallFrame = 4096

// brokerFrame is the largest frame of another broker.
const brokerFrame = 100 << 20

// frameHeaderMin is the shortest request: key, version, correlation id.
const frameHeaderMin = 8

// framePool keeps buffers of whole powers of two for frames that do not fit the
// connection's own buffer, so that a busy producer costs no garbage.
type framePool struct {
	classes [poolClasses]sync.Pool
}

const (
	poolMinBits = 13 // 8 KiB
	poolClasses = 15 // up to 128 MiB
)

func classOf(n int) int { return max(0, bits.Len(uint(n-1))-poolMinBits) }

func (p *framePool) get(n int) *[]byte {
	class := classOf(n)
	if class >= poolClasses {
		b := make([]byte, n)
		return &b
	}
	if b, ok := p.classes[class].Get().(*[]byte); ok {
		*b = (*b)[:n]
		return b
	}
	b := make([]byte, n, 1<<(class+poolMinBits))
	return &b
}

func (p *framePool) put(b *[]byte) {
	if class := classOf(cap(*b)); class < poolClasses && cap(*b) == 1<<(class+poolMinBits) {
		p.classes[class].Put(b)
	}
}

// frame is one request without its length bytes. Its bytes live until release.
type frame struct {
	bytes    []byte
	pooled   *[]byte
	reserved int64
	from     pool // where reserved was taken
	turn     requestOrder
	key      kafka.APIKey // set once the request has begun
	response *reservation // nil if the request has none
}

func (c *conn) release(f *frame) {
	invariant.Spoil(f.bytes)
	if f.pooled != nil {
		c.s.frames.put(f.pooled)
	}
	if f.reserved > 0 {
		f.from.Release(f.reserved)
	}
	f.response.release()
	*f = frame{}
}

// badFrame is a frame that no honest client sends; the connection is closed.
type badFrame struct{ reason string }

func (b *badFrame) Error() string { return b.reason }

// readFrame reads the next request. Bytes of a following request may be read
// along; they stay in the connection's buffer.
func (c *conn) readFrame() (frame, error) {
	if err := c.need(4); err != nil {
		return frame{}, err
	}
	if err := c.awaitThrottle(); err != nil {
		return frame{}, err
	}
	size := int(int32(binary.BigEndian.Uint32(c.buf[c.start:])))
	now := c.s.ticks.Now()
	c.frameSince.Store(now)
	most := c.s.o.Limits.FrameBytes
	if c.isBroker() {
		most = brokerFrame // what clients may send is a setting; what brokers say is not
	} else if c.bare.Load() && !c.isProven() {
		most = smallFrame
	}
	if c.requests.Load() == 0 && c.buf[c.start] == firstOfHandshake {
		return frame{}, &badFrame{withTLS}
	}
	least := frameHeaderMin
	if c.api.ExpectsRawToken() {
		least = 0
	}
	if size < least || size > most {
		return frame{}, &badFrame{fmt.Sprintf("frame of %d bytes, a request has %d to %d", size, least, most)}
	}
	small, head := 4+size <= smallFrame, 4+frameHeaderMin
	if small {
		head = 4 + size
	}
	if err := c.need(head); err != nil {
		return frame{}, err
	}
	t, err := c.awaitTurn(now)
	if err != nil {
		return frame{}, err
	}
	if small {
		f := frame{bytes: c.buf[c.start+4 : c.start+4+size], turn: t}
		if err := c.reserveResponse(&f, f.bytes, size); err != nil {
			return frame{}, err
		}
		c.start += 4 + size
		return f, nil
	}
	return c.readLarge(size, t)
}

// readLarge reads a frame that does not fit the connection's buffer. Its key is
// looked at first, because each kind of request has its own largest size, and
// its cost is reserved before a byte is allocated.
func (c *conn) readLarge(size int, t requestOrder) (frame, error) {
	key := kafka.APIKey(binary.BigEndian.Uint16(c.buf[c.start+4:]))
	frameMax, factor := c.s.o.Handler.Limits(&c.api, key)
	if size > frameMax {
		return frame{}, &badFrame{fmt.Sprintf("frame of %d bytes for %s, which takes at most %d", size, wire.Label(key), frameMax)}
	}
	if c.api.NeedsLogin() {
		f, err := c.readPreAuthFrame(size)
		f.turn = t
		return f, err
	}
	f := frame{from: c.memory(), turn: t}
	if c.s.o.ResponseBytes != nil && api.ReservesResponse(&c.api, key) {
		if err := c.need(smallFrame); err != nil {
			return frame{}, err
		}
		if err := c.reserveResponse(&f, c.buf[c.start+4:c.end], size); err != nil {
			return frame{}, err
		}
	}
	if f.response == nil {
		f.reserved = min(int64(size)*int64(factor), f.from.size)
		c.frameSince.Store(0) // waiting for memory is not the client's fault
		if err := c.s.acquire(f.from, f.reserved); err != nil {
			return frame{}, err
		}
	}
	c.frameGot.Store(0)
	c.frameHeld.Store(f.reserved)
	c.frameSize.Store(int64(size))
	defer c.frameSize.Store(0)
	c.frameSince.Store(c.s.ticks.Now())
	f.pooled = c.s.frames.get(size)
	f.bytes = *f.pooled
	n := copy(f.bytes, c.buf[c.start+4:c.end])
	if c.start += 4 + n; c.start == c.end {
		c.start, c.end = 0, 0
	}
	for n < size {
		got, err := c.decrypter.read(c, f.bytes[n:])
		n += got
		c.frameGot.Store(int64(n))
		if err != nil && n < size {
			c.release(&f)
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return frame{}, err
		}
	}
	return f, nil
}

// need makes at least n bytes available at c.start, n at most smallFrame.
func (c *conn) need(n int) error {
	if c.end-c.start >= n {
		return nil
	}
	if c.start > 0 {
		c.end = copy(c.buf[:], c.buf[c.start:c.end])
		c.start = 0
	}
	for c.end < n {
		got, err := c.decrypter.read(c, c.buf[c.end:])
		c.end += got
		c.sequence.fresh = true
		if err != nil {
			if err == io.EOF && c.end > 0 {
				return io.ErrUnexpectedEOF
			}
			return err
		}
	}
	return nil
}

// isProven reports whether the other side knows the broker's secret: a broker or an operator.
func (c *conn) isProven() bool { return c.isBroker() || c.api.IsOperator() }

// mayProve reports whether a frame belongs to such a proof. Operators are on this machine.
func (c *conn) mayProve(f *frame) bool {
	if c.api.ExpectsRawToken() {
		return true // the login of an operator, who has chosen an older form of it
	}
	switch kafka.APIKey(binary.BigEndian.Uint16(f.bytes)) {
	case wire.KeyBrokerHello, wire.KeyBrokerProof:
		return true
	case wire.KeySASLHandshake, wire.KeySASLAuthenticate:
		return c.api.IsLocal()
	}
	return false
}
