package vnet

import (
	"io"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// socketOf returns the TCP connection that c is or wraps, or else nil. The Watcher is never nil.
func socketOf(c net.Conn) (*net.TCPConn, Watcher) {
	var watcher Watcher = unwatched{}
	if w, isWatched := c.(*Watched); isWatched {
		c, watcher = w.Conn, w.Watcher
	}
	tcp, _ := c.(*net.TCPConn)
	return tcp, watcher
}

type unwatched struct{}

// Pause implements Watcher.
func (unwatched) Pause() {}

// Resume implements Watcher.
func (unwatched) Resume() {}

// Read implements net.Conn.
func (w *Watched) Read(p []byte) (int, error) {
	tcp, isTCP := w.Conn.(*net.TCPConn)
	if !isTCP || len(p) == 0 {
		return w.blocking(w.Conn.Read, p)
	}
	n, err := w.call(tcp, "read", syscall.RawConn.Read, unix.Read, p)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

// Write implements net.Conn.
func (w *Watched) Write(p []byte) (int, error) {
	tcp, isTCP := w.Conn.(*net.TCPConn)
	if !isTCP {
		return w.blocking(w.Conn.Write, p)
	}
	written := 0
	for written < len(p) {
		n, err := w.call(tcp, "write", syscall.RawConn.Write, unix.Write, p[written:])
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// call makes one successful system call, and pauses the Watcher for as long as the socket is not ready for it.
func (w *Watched) call(tcp *net.TCPConn, name string, whenReady func(syscall.RawConn, func(uintptr) bool) error,
	systemCall func(int, []byte) (int, error), p []byte) (int, error) {
	raw, err := tcp.SyscallConn()
	if err != nil {
		return 0, err
	}
	var n int
	var callErr error
	err = whenReady(raw, func(fd uintptr) bool {
		w.Watcher.Resume()
		n, callErr = systemCall(int(fd), p)
		for callErr == unix.EINTR {
			n, callErr = systemCall(int(fd), p)
		}
		if callErr == unix.EAGAIN {
			w.Watcher.Pause()
		}
		return callErr != unix.EAGAIN
	})
	switch {
	case err != nil:
		return 0, err
	case callErr != nil:
		return 0, &net.OpError{Op: name, Net: "tcp", Source: tcp.LocalAddr(), Addr: tcp.RemoteAddr(),
			Err: os.NewSyscallError(name, callErr)}
	}
	return n, nil
}
