package server

import (
	"net"

	"holdfast/internal/security/auth/seal"
	"holdfast/internal/serving/api"
)

// packer buffers the response data for a connection that cannot use sendfile. Under TLS, each small write would
// otherwise cost its own TLS record and system call.
type packer struct {
	to   net.Conn
	buf  []byte
	used int
	sent func(int64)
}

// pack calls `write` with a packer for this connection, and then flushes the packer.
func (c *conn) pack(write func(*packer) error) error {
	buffers := &copyBuffers
	if _, sealed := c.stream.(*seal.Conn); sealed {
		buffers = &sealedBuffers
	}
	buf := buffers.Get().(*[]byte)
	defer buffers.Put(buf)
	p := packer{to: c.out(), buf: *buf, sent: c.progress}
	if err := write(&p); err != nil {
		return err
	}
	return p.flush()
}

func (p *packer) flush() error {
	if p.used == 0 {
		return nil
	}
	_, err := p.to.Write(p.buf[:p.used])
	p.sent(int64(p.used))
	p.used = 0
	return err
}

func (p *packer) write(b []byte) error {
	for len(b) > 0 {
		n := copy(p.buf[p.used:], b)
		p.used, b = p.used+n, b[n:]
		if p.used == len(p.buf) {
			if err := p.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeFile copies a range of a file into the buffer, and flushes whenever the buffer is full.
func (p *packer) writeFile(part api.FilePart) error {
	end := part.Position + part.Length
	for off := part.Position; off < end; {
		into := p.buf[p.used:min(int64(len(p.buf)), int64(p.used)+end-off)]
		if err := part.Source.ReadConfirmed(into, off); err != nil {
			return err
		}
		off += int64(len(into))
		if p.used += len(into); p.used == len(p.buf) {
			if err := p.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}
