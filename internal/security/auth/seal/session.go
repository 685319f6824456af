package seal

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"

	"holdfast/internal/security/auth"
)

// sessionBytesMax is how much a TLS session carries in both directions together. RFC 8446 limits a key of AES-GCM to
// about 360 GiB, and crypto/tls never replaces its keys.
const sessionBytesMax = 256 << 30

var errKeysUsedUp = errors.New("the TLS session has carried as much data as its keys allow")

// NeedsRenewal reports whether nc has used up half of what its keys allow. Its owner should replace it at a good moment,
// before writes fail.
func NeedsRenewal(nc net.Conn) bool {
	c, ok := nc.(*Conn)
	return ok && c.records.bytes.Load() > c.records.bytesMax/2
}

// session encrypts and decrypts in memory, and leaves all I/O to Conn.
type session struct {
	tls      *tls.Conn
	below    transport
	bytes    atomic.Int64
	bytesMax int64
	// isDrained is true if crypto/tls has nothing to return until it gets another record.
	isDrained bool
	readErr   error
}

// seal appends the encrypted form of plain to dst.
func (s *session) seal(dst, plain []byte) ([]byte, error) {
	if s.bytes.Add(int64(len(plain))) > s.bytesMax {
		return dst, errKeysUsedUp
	}
	s.below.writeTo(dst)
	_, err := s.tls.Write(plain)
	return s.below.takeWritten(), asAltered(err)
}

// open decrypts n bytes into p, and consumes `used` bytes of in. Both are 0 if it needs more input. After an error, every call fails.
// It gives crypto/tls one whole record at a time, so that it never has to move the start of the next one.
func (s *session) open(p, in []byte) (n, used int, err error) {
	if s.readErr != nil {
		return 0, 0, s.readErr
	}
	if s.isDrained {
		if used = firstRecord(in); used == 0 {
			return 0, 0, nil
		}
		s.below.in = in[:used]
	}
	if n, err = s.tls.Read(p); err != errNoInput {
		s.readErr = asAltered(err)
	}
	s.below.in, s.isDrained = nil, n < len(p)
	if n == 0 && used == 0 && s.isDrained {
		return s.open(p, in) // The last read ended exactly with its record, and the next one may have arrived already.
	}
	s.bytes.Add(int64(n))
	return n, used, s.readErr
}

// These are the sizes of a TLS record's header, and of the largest record.
const recordHead, recordMax = 5, 5 + 16<<10 + 256

func recordSize(head []byte) int { return recordHead + int(binary.BigEndian.Uint16(head[3:])) }

// firstRecord returns the size of the record with which `in` begins, or 0 while it is incomplete.
func firstRecord(in []byte) int {
	switch {
	case len(in) < recordHead:
		return 0
	case recordSize(in) > recordMax:
		return recordHead // The header is enough for crypto/tls to refuse it.
	case recordSize(in) > len(in):
		return 0
	}
	return recordSize(in)
}

// asAltered classifies an error of crypto/tls. That package does no I/O here, so it fails only for what it has received.
func asAltered(err error) error {
	if err == nil || err == io.EOF {
		return err
	}
	return fmt.Errorf("%w (%s)", auth.ErrAltered, err.Error())
}

// errNoInput is a temporary error, after which crypto/tls can continue.
var errNoInput = os.ErrDeadlineExceeded

// transport is what crypto/tls takes for its connection. After the handshake it only reads and writes memory. So Conn can
// move many records with one system call, and nobody waits for the network while holding a mutex of crypto/tls, which
// would stop the clock of testing/synctest.
type transport struct {
	net.Conn
	handshake io.Reader // reads from Conn; nil after the handshake
	in        []byte

	mu  sync.Mutex // The reader writes too: alerts, and answers to key updates. They leave with the next write.
	out []byte
}

// Read implements net.Conn.
func (t *transport) Read(p []byte) (int, error) {
	if len(t.in) == 0 && t.handshake != nil {
		if err := t.readHandshakeRecord(); err != nil {
			return 0, err
		}
	}
	if len(t.in) == 0 {
		return 0, errNoInput
	}
	n := copy(p, t.in)
	t.in = t.in[n:]
	return n, nil
}

// readHandshakeRecord reads no further than one record, because what follows the handshake belongs to Conn.
func (t *transport) readHandshakeRecord() error {
	head := make([]byte, recordHead)
	if _, err := io.ReadFull(t.handshake, head); err != nil {
		return err
	}
	t.in = append(head, make([]byte, min(recordSize(head), recordMax)-recordHead)...)
	_, err := io.ReadFull(t.handshake, t.in[recordHead:])
	return err
}

// Write implements net.Conn.
func (t *transport) Write(p []byte) (int, error) {
	if t.handshake != nil {
		return t.Conn.Write(p)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.out)+len(p) > len(batch{}) {
		return 0, io.ErrShortBuffer // Only a flood of key updates gets here.
	}
	t.out = append(t.out, p...)
	return len(p), nil
}

// writeTo makes Write append to dst, until takeWritten.
func (t *transport) writeTo(dst []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.out = append(dst, t.out...)
}

func (t *transport) takeWritten() (out []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	out, t.out = t.out, nil
	return out
}
