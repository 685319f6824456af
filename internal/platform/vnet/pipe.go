package vnet

import (
	"errors"
	"io"
	"net"
)

// Pipe is a connection within this process. It has no buffer: a write waits for the reader.
func Pipe() (one, other net.Conn) {
	one, other = net.Pipe()
	return pipeEnd{one}, pipeEnd{other}
}

// pipeEnd fails as a socket does, so that nobody has to know the difference.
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
