package healthcheck

import (
	"fmt"
	"time"

	"holdfast/internal/platform/units"
)

// catchUpSamples is how many measurements the estimate of a CatchUp is based on.
const catchUpSamples = 60

// CatchUp estimates how long a broker needs to copy the bytes that its out-of-sync replicas lack. The estimate uses
// the rate at which the remaining bytes have fallen, and so accounts for throttles and for new records.
type CatchUp struct {
	samples []catchUpSample // samples holds the latest measurements, the oldest first.
}

type catchUpSample struct {
	at   time.Duration
	left int64
}

// Add records that `left` bytes remained to be copied at the time `at`, counted from any fixed moment.
func (c *CatchUp) Add(at time.Duration, left int64) {
	c.samples = append(c.samples[max(0, len(c.samples)+1-catchUpSamples):], catchUpSample{at, left})
}

// String describes the remaining bytes and the estimated time. It returns "" if nothing is known to be left.
func (c *CatchUp) String() string {
	if len(c.samples) == 0 || c.samples[len(c.samples)-1].left == 0 {
		return ""
	}
	first, last := c.samples[0], c.samples[len(c.samples)-1]
	text, took := units.Size(last.left)+" left to copy", last.at-first.at
	switch {
	case last.left < first.left:
		return text + ", " + units.Estimate(int64(took.Seconds()*float64(last.left)/float64(first.left-last.left)))
	case took >= time.Minute:
		return fmt.Sprintf("%s, which is no less than %v ago", text, units.Duration(took.Round(time.Second)))
	}
	return text
}
