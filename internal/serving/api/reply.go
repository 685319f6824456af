package api

import (
	"cmp"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"holdfast/internal/platform/invariant"
	"holdfast/internal/platform/vnet"
	"holdfast/internal/replication/partition"
	"holdfast/internal/storage/log"
)

// Reply is one response: bytes, with ranges of log segments or of evicted records between them.
// The server writes it once and releases it.
type Reply struct {
	buf   []byte // four bytes of size, the response header, the body
	files []placedFile
	// shared has bytes that other replies send too. They follow the first sharedAt of buf. Such a reply has no files.
	shared   *listingRef
	sharedAt int
	silent   bool   // nothing is sent (acks=0)
	dropped  bool   // nothing is sent and the connection is closed
	reset    bool   // the client learns that as a reset, not as an end
	last     bool   // the connection is closed behind it
	why      string // the connection is closed
	details  []any  // of why, for the log
	// reserved is how many bytes of buf the server has reserved, and unreserve ends that reservation.
	reserved  int
	unreserve func()
}

// FilePart is a run of bytes of a segment. Its source is retained until the
// reply is released.
type FilePart struct {
	Source   *log.Segment
	Waited   time.Duration // as in log.Range
	Position int64
	Length   int64
	deferred *log.Deferred // as in log.Range
}

// sendVerified passes the part to `send`. If its verification was deferred, it verifies and passes one piece at a time.
func (p FilePart) sendVerified(send func(FilePart) error) error {
	if p.deferred == nil {
		return send(p)
	}
	for at := p.Position; ; {
		n, waited, err := p.deferred.Next()
		if n == 0 {
			return err
		}
		if err := send(FilePart{Source: p.Source, Position: at, Length: n, Waited: waited}); err != nil {
			return err
		}
		at += n
	}
}

// placedFile is a file part that follows the first at bytes of the buffer.
type placedFile struct {
	at   int
	part FilePart
	// If evicted is set, it has the bytes, and part has only their length.
	evicted partition.EvictedPart
}

// firsts keeps of elements with the same key the first: who names a thing a thousand times
// in a short request gets one answer, not a thousand.
func firsts[E any, K comparable](list []E, key func(*E) K) []E {
	seen := make(map[K]struct{}, len(list))
	return slices.DeleteFunc(list, func(e E) bool {
		k := key(&e)
		_, again := seen[k]
		seen[k] = struct{}{}
		return again
	})
}

// replyMax is the largest reply, with its four bytes of size.
const replyMax = 4 + 1<<31 - 1

// replyKeep is the largest buffer that is kept for the next reply, in bytes.
const replyKeep = 64 << 10

var replies = sync.Pool{New: func() any { return &Reply{buf: make([]byte, 0, 512)} }}

// NewReply starts a reply with room for the size and the response header.
func NewReply(r *Request) *Reply {
	reply := replies.Get().(*Reply)
	reply.buf, reply.last = append(reply.buf[:0], 0, 0, 0, 0), false
	reply.buf = r.appendHeader(reply.buf)
	return reply
}

// silentReply answers nothing.
func silentReply() *Reply { return &Reply{silent: true} }

// dropReply closes the connection.
func dropReply() *Reply { return &Reply{dropped: true} }

// dropFor is dropReply with what the log is to say, see Because.
func dropFor(why string, details ...any) *Reply { return dropReply().Because(why, details...) }

// awayReply resets the connection, as if nobody were here: clients try again, there
// or elsewhere. Some of them give up after an end before the first answer.
func awayReply() *Reply {
	return &Reply{dropped: true, reset: true, why: "the broker is still starting"}
}

// Append adds bytes to the body.
func (r *Reply) Append(b []byte) { r.buf = append(r.buf, b...) }

// place puts a file range after what has been written so far.
func (r *Reply) place(p FilePart) {
	r.files = append(r.files, placedFile{at: len(r.buf), part: p})
}

// Silent reports whether nothing is sent.
func (r *Reply) Silent() bool { return r.silent }

// Dropped reports whether the connection is closed instead of a reply.
func (r *Reply) Dropped() bool { return r.dropped }

// MakeLast has the connection end behind the reply.
func (r *Reply) MakeLast() { r.last = true }

// Last reports whether the connection is closed behind the reply.
func (r *Reply) Last() bool { return r.last }

// Reset reports whether a dropped connection is to be reset.
func (r *Reply) Reset() bool { return r.reset }

// Because gives the reason for closing the connection, which the server logs. why is a constant:
// lines are bounded by it. What differs goes into details, as keys and values.
func (r *Reply) Because(why string, details ...any) *Reply {
	r.why, r.details = why, details
	return r
}

// Why is the reason for closing the connection. It is never empty.
func (r *Reply) Why() (why string, details []any) {
	return cmp.Or(r.why, "its request is refused"), r.details
}

// Plain reports whether the reply is its own bytes only.
func (r *Reply) Plain() bool { return len(r.files) == 0 && r.shared == nil }

// Seal writes the size into the reply and returns the bytes on the wire.
func (r *Reply) Seal() int64 {
	total := int64(len(r.buf))
	for _, f := range r.files {
		total += f.part.Length
	}
	if r.shared != nil {
		total += int64(len(r.shared.on.bytes))
	}
	invariant.Check(total-4 <= 1<<31-1, "reply of %d bytes", total)
	binary.BigEndian.PutUint32(r.buf, uint32(total-4))
	return total
}

// Bytes are all bytes of a plain reply.
func (r *Reply) Bytes() []byte { return r.buf }

// SetReserved notes that the server has reserved so many bytes for the reply. Release calls `unreserve`.
func (r *Reply) SetReserved(bytes int, unreserve func()) { r.reserved, r.unreserve = bytes, unreserve }

// Unreserved returns the memory of the reply's own bytes that no reservation covers.
func (r *Reply) Unreserved() int { return cap(r.buf) - r.reserved }

// Each walks the reply in order: more for bytes that something follows, file for
// verified ranges, last for the bytes at the end. `waits` is paused while evicted records
// are read, because that can wait for the object store.
func (r *Reply) Each(waits vnet.Watcher, more func([]byte) error, file func(FilePart) error, last func([]byte) error) error {
	if r.shared != nil {
		return r.eachShared(more, last)
	}
	from := 0
	for i, f := range r.files {
		if f.at > from {
			if err := more(r.buf[from:f.at]); err != nil {
				return err
			}
			from = f.at
		}
		var err error
		switch {
		case f.evicted == nil:
			err = f.part.sendVerified(file)
		case i == len(r.files)-1 && from == len(r.buf):
			err = sendEvicted(f.evicted, waits, more, last)
		default:
			err = sendEvicted(f.evicted, waits, more, more)
		}
		if err != nil {
			return err
		}
	}
	if from == len(r.buf) {
		return nil
	}
	return last(r.buf[from:])
}

// sharedStep is how many shared bytes are written at once, so that the server sees a slow client's progress.
const sharedStep = 256 << 10

func (r *Reply) eachShared(more, last func([]byte) error) error {
	piece := r.buf[:r.sharedAt]
	for next := range slices.Chunk(r.shared.on.bytes, sharedStep) {
		if err := more(piece); err != nil {
			return err
		}
		piece = next
	}
	if r.sharedAt == len(r.buf) {
		return last(piece)
	}
	if err := more(piece); err != nil {
		return err
	}
	return last(r.buf[r.sharedAt:])
}

// Release returns buffers and segment handles. The reply must not be used
// afterwards.
func (r *Reply) Release() {
	for _, f := range r.files {
		if f.evicted != nil {
			f.evicted.Release()
		} else {
			f.part.Source.Release()
		}
	}
	if r.shared != nil {
		r.shared.release()
		r.shared = nil
	}
	if r.unreserve != nil {
		r.unreserve()
		r.reserved, r.unreserve = 0, nil
	}
	clear(r.files)
	r.files = r.files[:0]
	if r.silent || r.dropped || cap(r.buf) > replyKeep {
		return
	}
	r.why, r.details = "", nil
	invariant.Spoil(r.buf)
	replies.Put(r)
}
