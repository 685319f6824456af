package server

import (
	"time"

	"holdfast/internal/serving/api"
)

// aheadBytes is the piece in which what is not in memory is asked of the disk. A connection has two
// of them under way, however large its reply is: a sync waits behind all reads that came before it.
const aheadBytes = 256 << 10

// inPieces has send get a cold range piece by piece, while the disk reads the next one. Behind the
// last piece that is the beginning of the reader's next fetch.
func (c *conn) inPieces(send func(api.FilePart) error) func(api.FilePart) error {
	return func(p api.FilePart) error {
		if !p.Cold {
			return send(p)
		}
		p.Source.ReadAhead(p.Position, aheadBytes)
		for end := p.Position + p.Length; p.Position < end; p.Position += p.Length {
			p.Length = min(aheadBytes, end-p.Position)
			p.Source.ReadAhead(p.Position+aheadBytes, p.Length)
			c.giveWay(p)
			if err := send(p); err != nil {
				return err
			}
		}
		return nil
	}
}

// A wait below diskWaitMin was not for the disk. The pause after one is twice as long, but at most pauseMax.
const (
	diskWaitMin = 50 * time.Microsecond
	pauseMax    = 8 * time.Millisecond
)

// giveWay has a client pause that waits for the disk while records are written: their syncs need it too. One that
// is slower than the disk never pauses, and neither does a broker, whose copy makes records safe.
func (c *conn) giveWay(p api.FilePart) {
	if c.s.o.Appended == nil || c.isBroker() {
		return
	}
	var last [1]byte
	began := c.s.o.Clock.Now()
	_, _ = p.Source.ReadAt(last[:], p.Position+p.Length-1) // sending it says what is wrong
	waited := c.s.o.Clock.Since(began)
	if now := c.s.o.Appended(); waited >= diskWaitMin && c.appended.Swap(now) != now {
		c.s.o.Clock.Sleep(min(2*waited, pauseMax))
	}
}
