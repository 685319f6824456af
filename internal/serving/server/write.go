package server

import (
	"crypto/tls"
	"log/slog"
	"net"
	"sync"

	"holdfast/internal/platform/vnet"
	"holdfast/internal/security/auth/seal"
	"holdfast/internal/serving/api"
)

// copyChunk is how much of a file range is copied at a time where sendfile is
// not possible.
const copyChunk = 64 << 10

// sendStep is how much is sent between two looks whether it may still be.
const sendStep = 4 << 20

var (
	copyBuffers = sync.Pool{New: func() any { b := make([]byte, copyChunk); return &b }}
	// sealedBuffers are for connections of brokers. Those are few, so they can have larger buffers than clients.
	sealedBuffers = sync.Pool{New: func() any { b := make([]byte, seal.BatchBytes); return &b }}
)

// write sends one reply and reports whether the connection lives on.
func (c *conn) write(r *api.Reply) bool {
	one := [1]*api.Reply{r}
	return c.writeAll(one[:])
}

// writeAll sends replies in order; plain ones go out with one system call. A
// failure, also in the middle, ends the connection. So does a reply that is the last, and
// what comes before it is sent.
func (c *conn) writeAll(replies []*api.Reply) bool {
	now := c.s.ticks.Now()
	c.latency.observe(now)
	c.writeSince.Store(now)
	defer c.writeSince.Store(0)
	held := 0
	for _, r := range replies {
		held += r.Unreserved()
	}
	c.owes(held)
	defer c.owes(-held)
	alive, reset, last := true, false, false
	var plain net.Buffers
	sent := int64(0)
	c.writing.start()
	for _, r := range replies {
		if !alive || last {
			continue
		}
		reset, last = r.Reset(), r.Dropped() || r.Last()
		if last {
			c.sayLast(r)
		}
		if r.Dropped() || r.Silent() {
			continue
		}
		sent += r.Seal()
		if r.Plain() {
			if rest := r.Bytes()[c.begun.written:]; len(rest) > 0 { // A reply that has begun is written alone.
				plain = append(plain, rest)
			}
			continue
		}
		alive = c.writePlain(plain) == nil && c.writeRecords(r)
		plain = nil
	}
	alive = alive && c.writePlain(plain) == nil
	c.writing.stop()
	c.s.stats.BytesOut.Add(sent)
	c.bytesOut.Add(sent)
	c.api.Usage.Sent(sent)
	for _, r := range replies {
		r.Release()
	}
	if reset {
		vnet.ResetOnClose(c.nc)
	}
	switch {
	case !alive || reset:
		c.close()
	case last:
		c.halfClose()
	}
	return alive && !last
}

// sayLast tells the log why the connection ends with this reply.
func (c *conn) sayLast(r *api.Reply) {
	level := slog.LevelWarn
	if r.Reset() { // the broker is not there yet, and nobody is at fault
		level = slog.LevelInfo
	}
	why, details := r.Why()
	c.logClose(level, why, details...)
}

// writeRecords is writeParts, and tells the log of a failure that is this broker's.
func (c *conn) writeRecords(r *api.Reply) bool {
	err := c.writeParts(r)
	switch {
	case err == nil || c.isGone():
	case isNetworks(err) || vnet.HasEnded(c.nc):
	default:
		c.logClose(slog.LevelWarn, "records cannot be sent", "error", err)
	}
	return err == nil
}

// out returns the stream to which replies are written.
func (c *conn) out() net.Conn {
	if c.gathering != nil && c.stream == c.gathering.Conn {
		return c.gathering
	}
	return c.writing.through(c.stream)
}

func (c *conn) writePlain(b net.Buffers) (err error) {
	_, encrypted := c.stream.(*tls.Conn)
	switch {
	case len(b) == 0:
	case len(b) == 1:
		_, err = c.out().Write(b[0])
	case encrypted, c.writing.isOn.Load(): // Neither TLS nor a vnet.Watched can write several buffers at once.
		err = c.pack(func(p *packer) error {
			for _, one := range b {
				if err := p.write(one); err != nil {
					return err
				}
			}
			return nil
		})
	default:
		err = seal.WriteAll(c.stream, b)
	}
	return err
}

// writeParts sends a reply that holds file ranges or shared bytes. Only this goroutine chooses
// between sendfile and a bounded copy, which an encrypted stream needs.
func (c *conn) writeParts(r *api.Reply) error {
	if !vnet.CanSendFile(c.stream) {
		return c.pack(func(p *packer) error { return r.Each(&c.writing, p.write, c.withDiskBackoff(p.writeFile), p.write) })
	}
	return r.Each(
		&c.writing,
		func(b []byte) error { c.progress(0); return vnet.WriteMore(c.out(), b) },
		c.withDiskBackoff(c.writeFile),
		func(b []byte) error { _, err := c.out().Write(b); return err },
	)
}

func (c *conn) progress(int64) { c.writeSince.Store(c.s.ticks.Now()) }

// writeFile fails, and so ends the connection, if the reply has announced records that have turned out to be damaged since.
// The client asks again.
func (c *conn) writeFile(p api.FilePart) error {
	f := p.Source.OS()
	if f == nil { // in memory
		return c.pack(func(to *packer) error { return to.writeFile(p) })
	}
	end := p.Position + p.Length
	for off := p.Position; off < end; off += sendStep {
		step := min(end-off, sendStep)
		if err := p.Source.Confirm(off, step); err != nil {
			return err
		}
		if err := vnet.SendFile(c.out(), f, off, step, c.progress); err != nil {
			return err
		}
	}
	return nil
}
