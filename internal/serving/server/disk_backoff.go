package server

import (
	"time"

	"holdfast/internal/serving/api"
)

// After a consumer's read has waited for the disk, the connection pauses for twice that time, but for at most
// pauseMax per pauseBytes of data, rounded up.
const (
	pauseMax   = 8 * time.Millisecond
	pauseBytes = 256 << 10
)

// withDiskBackoff wraps `send` so that a consumer whose read waited for the disk pauses while records are being
// appended, which leaves the disk to the producers' fsyncs. Followers never pause, because replication makes
// records safe.
func (c *conn) withDiskBackoff(send func(api.FilePart) error) func(api.FilePart) error {
	if c.s.o.Appended == nil || c.isBroker() {
		return send
	}
	return func(p api.FilePart) error {
		if now := c.s.o.Appended(); p.Waited > 0 && c.appended.Swap(now) != now {
			pieces := time.Duration((p.Length + pauseBytes - 1) / pauseBytes)
			c.writing.Pause()
			c.s.o.Clock.Sleep(min(2*p.Waited, pieces*pauseMax))
			c.writing.Resume()
		}
		return send(p)
	}
}
