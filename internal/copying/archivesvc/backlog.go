package archivesvc

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/cluster/meta"
	"holdfast/internal/copying/archive"
)

const (
	// The default read limits double up to doublingsMax times: doublingsPerInterval times in a backup interval, and at
	// least once a minute.
	doublingsPerInterval = 15
	doublingsMax         = 10
	// The upload backlog is sampled every backlogSampleEvery. It keeps growing if its lowest value in a backlogPeriod has
	// risen backlogRises times in a row.
	backlogSampleEvery = 10 * time.Second
	backlogPeriod      = 5 * time.Minute
	backlogRises       = 2
)

// readSpeedup returns the factor by which a read-back that has been busy since the given time may exceed the default rate
// limits. A small restore point is thus read without a burst, and a large one is read before the next is due.
func readSpeedup(busySince, now time.Time, interval time.Duration) int {
	if busySince.IsZero() {
		return 1
	}
	doublings := now.Sub(busySince) / min(interval/doublingsPerInterval, time.Minute)
	return 1 << min(max(doublings, 0), doublingsMax)
}

// sampleBacklog records how much a broker in a cluster with tiered topics has to upload, and then waits for the next
// sample. It counts only full chunks, because the rest of a partition is meant to wait for the next restore point.
func (u *uploader) sampleBacklog(ctx context.Context) {
	var bytes int64
	if image := u.s.o.Quorum.Image(); image.TierCount() > 0 && image.Archive().IsOwned() {
		u.s.eachLed(image, func(_ *meta.Topic, state meta.Partition) {
			if x, leads := u.s.viewOf(image, state); leads {
				bytes += max(0, x.log.Backlog(x.manifest)-u.state(idOf(state)).sent) / archive.ChunkBytes * archive.ChunkBytes
			}
		})
	}
	u.trend.add(u.s.now(), bytes, u.uploaded.Load())
	u.s.wait(ctx, backlogSampleEvery-pollInterval, nil)
}

// backlogTrend finds out whether the upload backlog keeps growing. A healthy backlog rises and falls, so only its lowest
// value in each period counts. It is safe for concurrent use.
type backlogTrend struct {
	mu sync.Mutex
	// began is the start of the current period, and uploaded is the broker's total at that time.
	began            time.Time
	uploaded         int64
	lowest, previous int64 // These are the lowest backlogs of the current period and of the one before.
	rises            int
}

// add takes a sample of the backlog, and of the bytes uploaded since the broker started.
func (t *backlogTrend) add(now time.Time, backlog, uploaded int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.lowest = min(t.lowest, backlog); t.lowest < t.previous {
		t.rises = 0
	}
	if now.Sub(t.began) < backlogPeriod {
		return
	}
	// A backlog that takes less than a minute to upload may only reflect rising traffic.
	if perMinute := (uploaded - t.uploaded) / int64(backlogPeriod/time.Minute); t.lowest > max(t.previous, perMinute) {
		t.rises++
	} else {
		t.rises = 0
	}
	t.began, t.uploaded, t.lowest, t.previous = now, uploaded, backlog, t.lowest
}

// growsFor returns how long the backlog has kept growing, or 0.
func (t *backlogTrend) growsFor() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.rises < backlogRises {
		return 0
	}
	return time.Duration(t.rises) * backlogPeriod
}
