package vnet

import (
	"errors"
	"io"
	"net"
)

// Pipe returns both ends of an in-process connection. The connection is unbuffered, so a write blocks until the
// other end reads.
func Pipe() (one, other net.Conn) {
	one, other = net.Pipe()
	return pipeEnd{one}, pipeEnd{other}
}

// pipeEnd wraps one end of a net.Pipe and returns the same errors as a socket, so that callers need no special case
// for pipes.
type pipeEnd struct{ net.Conn }

// Read implements net.Conn.
func (p pipeEnd) Read(b []byte) (int, error) {
	n, err := p.Conn.Read(b)
	return n, asSocket("read", err)
}

// Write implements net.Conn.
func (p pipeEnd) Write(b []byte) (int, error) {
	n, err := p.Conn.Write(b)
	return n, asSocket("write", err)
}

func asSocket(op string, err error) error {
	if errors.Is(err, io.ErrClosedPipe) {
		return &net.OpError{Op: op, Net: "pipe", Err: net.ErrClosed}
	}
	return err
}
