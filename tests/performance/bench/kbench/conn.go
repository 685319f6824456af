package main

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// requestMax bounds the memory that one request may ask for.
const requestMax = 128 << 20

// reply is bytes and ranges of files. It leaves when the append with its number is
// committed.
type reply struct {
	seq   int64
	parts []piece
}

// piece is bytes, or a range of a file that is closed afterwards.
type piece struct {
	bytes    []byte
	file     *os.File
	at, size int64
}

// serve answers the requests of a connection in their order.
func (b *limitBroker) serve(c *net.TCPConn) {
	defer c.Close()
	replies := make(chan reply, 128)
	defer close(replies)
	go b.answer(c, replies)
	r := bufio.NewReaderSize(c, 64<<10)
	for {
		var size [4]byte
		if _, err := io.ReadFull(r, size[:]); err != nil {
			return
		}
		n := binary.BigEndian.Uint32(size[:])
		if n < 10 || n > requestMax {
			return
		}
		request := newBuffer(int(n))
		_, err := io.ReadFull(r, request.bytes)
		if err == nil {
			err = b.handle(request, replies)
		}
		request.release()
		if err != nil {
			if err != io.ErrUnexpectedEOF && err != io.EOF {
				fmt.Fprintln(os.Stderr, "kbench: a connection was closed:", err)
			}
			return
		}
	}
}

// answer sends replies. After a failed write it only empties the channel.
func (b *limitBroker) answer(c *net.TCPConn, replies chan reply) {
	failed := false
	for r := range replies {
		if r.seq > 0 {
			b.disk.mu.Lock()
			for b.committed < r.seq {
				b.changed.Wait()
			}
			b.disk.mu.Unlock()
		}
		for _, p := range r.parts {
			failed = failed || p.send(c) != nil
			if p.file != nil {
				p.file.Close()
			}
		}
	}
}

// send uses sendfile for a file.
func (p piece) send(c *net.TCPConn) error {
	if p.file == nil {
		_, err := c.Write(p.bytes)
		return err
	}
	if _, err := p.file.Seek(p.at, io.SeekStart); err != nil {
		return err
	}
	_, err := c.ReadFrom(&io.LimitedReader{R: p.file, N: p.size})
	return err
}

// handle decodes a request and queues its reply.
func (b *limitBroker) handle(request *buffer, replies chan reply) error {
	m := request.bytes
	key, version, correlation := int16(binary.BigEndian.Uint16(m)), int16(binary.BigEndian.Uint16(m[2:])), m[4:8]
	body := m[10:]
	if client := int(int16(binary.BigEndian.Uint16(m[8:]))); client > 0 {
		body = body[min(client, len(body)):]
	}
	req := kmsg.RequestForKey(key)
	if req == nil {
		return fmt.Errorf("no request has the key %d", key)
	}
	req.SetVersion(version)
	if req.IsFlexible() && len(body) > 0 {
		body = body[1:] // the clients here send no tags
	}
	if err := req.ReadFrom(body); err != nil {
		return fmt.Errorf("decode %s version %d: %w", kmsg.NameForKey(key), version, err)
	}
	if fetch, ok := req.(*kmsg.FetchRequest); ok {
		r, err := b.fetch(fetch, correlation)
		if err == nil {
			replies <- r
		}
		return err
	}
	resp, seq, err := b.respond(request, req)
	if err != nil {
		return err
	}
	out := append(make([]byte, 4, 256), correlation...)
	if resp.IsFlexible() && key != int16(kmsg.ApiVersions) {
		out = append(out, 0)
	}
	out = resp.AppendTo(out)
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	replies <- reply{seq: seq, parts: []piece{{bytes: out}}}
	return nil
}
