package main

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
)

// A leader pushes batches to its followers, each behind a header: its size in four bytes,
// the number of the append in eight, the partition in four. A follower answers with the
// number of the last append that it has stored, in eight bytes.
const (
	frameHeader = 16
	ackSize     = 8
	framesMost  = 64 // in one system call
)

// buffer is the memory of a request. The followers share it until they have sent it.
type buffer struct {
	bytes []byte
	users atomic.Int32
}

var buffers = sync.Pool{New: func() any { return new(buffer) }}

func newBuffer(size int) *buffer {
	b := buffers.Get().(*buffer)
	if cap(b.bytes) < size {
		b.bytes = make([]byte, size)
	}
	b.bytes = b.bytes[:size]
	b.users.Store(1)
	return b
}

func (b *buffer) release() {
	if b.users.Add(-1) == 0 {
		buffers.Put(b)
	}
}

// frame is one batch on its way to a follower.
type frame struct {
	header [frameHeader]byte
	batch  []byte
	memory *buffer
}

func newFrame(seq int64, partition int32, batch []byte, memory *buffer) frame {
	f := frame{batch: batch, memory: memory}
	binary.BigEndian.PutUint32(f.header[0:], uint32(len(batch)))
	binary.BigEndian.PutUint64(f.header[4:], uint64(seq))
	binary.BigEndian.PutUint32(f.header[12:], uint32(partition))
	return f
}

// follower is the leader's end of a connection.
type follower struct {
	conn  *net.TCPConn
	queue chan frame
	acked int64 // guarded by the leader's disk.mu
}

// send writes as many frames at once as are waiting.
func (f *follower) send() {
	var ready [framesMost]frame
	var bytes net.Buffers
	for first := range f.queue {
		ready[0] = first
		n := 1
	gather:
		for n < framesMost {
			select {
			case ready[n] = <-f.queue:
				n++
			default:
				break gather
			}
		}
		bytes = bytes[:0]
		for i := range ready[:n] {
			bytes = append(bytes, ready[i].header[:], ready[i].batch)
		}
		rest := bytes // WriteTo uses it up
		if _, err := rest.WriteTo(f.conn); err != nil {
			stop("send to a follower", err)
		}
		for i := range ready[:n] {
			ready[i].memory.release()
		}
	}
}

// receive tells of the latest answer; earlier ones add nothing.
func (f *follower) receive(acked func(seq int64)) {
	r := bufio.NewReaderSize(f.conn, 4096)
	var ack [ackSize]byte
	for {
		_, err := io.ReadFull(r, ack[:])
		for err == nil && r.Buffered() >= ackSize {
			_, err = io.ReadFull(r, ack[:])
		}
		if err != nil {
			stop("hear a follower", err)
		}
		acked(int64(binary.BigEndian.Uint64(ack[:])))
	}
}

// followOne stores what the first leader that connects sends, until it ends.
func followOne(l net.Listener, d *disk) error {
	c, err := l.Accept()
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	if err != nil {
		return err
	}
	defer c.Close()
	answer := func(seq int64) {
		_, _ = c.Write(binary.BigEndian.AppendUint64(nil, uint64(seq))) // the leader is gone: the next read tells
	}
	if d.mode != modeFile {
		go d.sync(answer)
	}
	r := bufio.NewReaderSize(c, 1<<20)
	var header [frameHeader]byte
	var large []byte
	for {
		if _, err := io.ReadFull(r, header[:]); err != nil {
			return nil // the leader has ended
		}
		size, seq := int(binary.BigEndian.Uint32(header[0:])), int64(binary.BigEndian.Uint64(header[4:]))
		batch, err := r.Peek(min(size, r.Buffered()))
		if inPlace := len(batch) == size; !inPlace { // else nothing is copied
			if cap(large) < size {
				large = make([]byte, size)
			}
			batch = large[:size]
			_, err = io.ReadFull(r, batch)
			size = 0
		}
		if err != nil {
			return nil
		}
		partition := int(binary.BigEndian.Uint32(header[12:]))
		if _, err := d.files[partition].Write(batch); err != nil {
			return err
		}
		d.mu.Lock()
		d.wrote(seq, partition, batch)
		d.mu.Unlock()
		_, _ = r.Discard(size) // it is buffered
		if d.mode == modeFile && r.Buffered() < frameHeader {
			answer(seq)
		}
	}
}
