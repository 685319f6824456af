package server

import (
	"crypto/tls"
	"runtime"
	"sync/atomic"
)

// Reading and decrypting a large request takes about as long as appending it. So while the reader begins one, another goroutine
// decrypts what has come behind it. That goroutine never waits for the client, and ends before the reader reads on.

const (
	// decryptBehind is the size of a request from which on that is worth a goroutine.
	decryptBehind = 48 << 10
	// decryptedMax is how much is decrypted ahead: a request of a client's usual limit.
	decryptedMax = 1 << 20
)

// decryptBuffers bounds how many connections decrypt ahead: more than there are processors would gain nothing.
// An element is nil until it is first used.
type decryptBuffers chan []byte

func newDecryptBuffers() decryptBuffers {
	all := make(decryptBuffers, runtime.GOMAXPROCS(0))
	for range cap(all) {
		all <- nil
	}
	return all
}

// decrypter has what was decrypted ahead on one connection. It is the reader's own, but between begin and end.
type decrypter struct {
	buffers decryptBuffers
	buffer  []byte // nil: it has none
	plain   []byte // the part of it that is not read yet
	err     error  // comes behind plain
	stop    atomic.Bool
	done    chan struct{} // nil: no goroutine is at work
}

// begin starts the goroutine, if more has come behind a request of this size.
func (d *decrypter) begin(c *conn, size int) {
	t, encrypted := c.stream.(*tls.Conn)
	if !encrypted || size < decryptBehind || d.isAhead() || c.api.IsStranger() || !c.hasInput() {
		return
	}
	below, ok := t.NetConn().(*handshake)
	if !ok {
		return
	}
	select {
	case d.buffer = <-d.buffers:
	default:
		return
	}
	if d.buffer == nil {
		d.buffer = make([]byte, decryptedMax)
	}
	d.stop.Store(false)
	d.done = make(chan struct{})
	c.s.group.Go(func() {
		defer close(d.done)
		d.decrypt(t, below)
	})
	runtime.Gosched() // a new goroutine waits for the processor of its maker, and others take it from there only after a sleep
}

func (d *decrypter) decrypt(t *tls.Conn, below *handshake) {
	below.reads = fromSocket
	defer func() { below.reads = patiently }()
	have := 0
	for d.err == nil && have < len(d.buffer) && !d.stop.Load() {
		var n int
		n, d.err = t.Read(d.buffer[have:])
		have += n
	}
	if timedOut(d.err) { // nothing more has come; a deadline that has passed ends the next read, too
		d.err = nil
	}
	d.plain = d.buffer[:have]
}

// end waits for the goroutine, which stops after the record of TLS that it is at.
func (d *decrypter) end() {
	if d.done == nil {
		return
	}
	d.stop.Store(true)
	<-d.done
	d.done = nil
	if len(d.plain) == 0 {
		d.release()
	}
}

// isAhead reports whether more has come than the reader has read.
func (d *decrypter) isAhead() bool { return d.done != nil || len(d.plain) > 0 || d.err != nil }

// read reads from the connection, behind what was decrypted ahead.
func (d *decrypter) read(c *conn, p []byte) (int, error) {
	switch {
	case len(d.plain) > 0:
		n := copy(p, d.plain)
		if d.plain = d.plain[n:]; len(d.plain) == 0 {
			d.release()
		}
		return n, nil
	case d.err != nil:
		return 0, d.err
	}
	return c.stream.Read(p)
}

func (d *decrypter) release() {
	if d.buffer != nil {
		d.buffers <- d.buffer
		d.buffer, d.plain = nil, nil
	}
}
