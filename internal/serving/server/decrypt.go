package server

import (
	"crypto/tls"
	"runtime"
	"sync/atomic"
)

// Reading and decrypting a large request takes about as long as appending it. While the connection's reader
// processes one request, another goroutine therefore decrypts the data that has arrived after it. That goroutine
// never waits for the client, and stops before the reader continues to read.

const (
	// decryptAheadMin is the smallest request during which a goroutine is started to decrypt the following data.
	decryptAheadMin = 48 << 10
	// decryptedMax is the most data that is decrypted ahead. It equals the usual maximum request size of clients.
	decryptedMax = 1 << 20
)

// decryptBuffers is a pool that limits how many connections decrypt ahead at once. It has one buffer per CPU,
// because more would gain nothing. An element is nil until its first use.
type decryptBuffers chan []byte

func newDecryptBuffers() decryptBuffers {
	all := make(decryptBuffers, runtime.GOMAXPROCS(0))
	for range cap(all) {
		all <- nil
	}
	return all
}

// decrypter holds the data that was decrypted ahead on one TLS connection. It belongs to the connection's reader,
// except between begin and end, when the decrypting goroutine uses it.
type decrypter struct {
	buffers decryptBuffers
	buffer  []byte // The buffer from the pool, or nil.
	plain   []byte // The decrypted bytes that have not been read yet.
	err     error  // The read error to return once `plain` is consumed.
	stop    atomic.Bool
	done    chan struct{} // Closed when the goroutine ends. It is nil if none is running.
}

// begin starts the decrypting goroutine if the current request, of `size` bytes, is large enough and more data has
// already arrived.
func (d *decrypter) begin(c *conn, size int) {
	t, encrypted := c.stream.(*tls.Conn)
	if !encrypted || size < decryptAheadMin || d.isAhead() || c.api.NeedsLogin() || !c.hasInput() {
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
		c.reading.start()
		defer c.reading.stop()
		d.decrypt(t, below)
	})
	// Yield, because a new goroutine is queued on its creator's CPU, and idle CPUs steal it only after a delay.
	runtime.Gosched()
}

func (d *decrypter) decrypt(t *tls.Conn, below *handshake) {
	below.reads = readAvailable
	defer func() { below.reads = readBlocking }()
	have := 0
	for d.err == nil && have < len(d.buffer) && !d.stop.Load() {
		var n int
		n, d.err = t.Read(d.buffer[have:])
		have += n
	}
	// A timeout means that no more data is available. If a real deadline has passed, the next read reports it
	// again.
	if timedOut(d.err) {
		d.err = nil
	}
	d.plain = d.buffer[:have]
}

// end stops the decrypting goroutine after its current TLS record, and waits for it.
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

// isAhead reports whether the decrypter is running, or holds data or an error that the reader has not consumed.
func (d *decrypter) isAhead() bool { return d.done != nil || len(d.plain) > 0 || d.err != nil }

// read returns the data that was decrypted ahead, and reads from the connection once that data is consumed.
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
	c.reading.start()
	n, err := c.reading.through(c.stream).Read(p)
	c.reading.stop()
	return n, err
}

func (d *decrypter) release() {
	if d.buffer != nil {
		d.buffers <- d.buffer
		d.buffer, d.plain = nil, nil
	}
}
