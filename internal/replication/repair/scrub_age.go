package repair

import (
	"math"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
)

// ScrubAge describes how long corruption in a closed segment may have gone undetected.
type ScrubAge struct {
	// Age is the longest time for which any closed segment may have been neither verified nor written. MaxAge is
	// the highest Age that is expected while the scrub keeps up.
	Age, MaxAge time.Duration
	// Stored is the total size of the closed segments in bytes. Left is the number of bytes that the current scrub
	// pass has yet to verify.
	Stored, Left int64
	// Progress is the position and stage of the current scrub pass.
	Progress datadir.ScrubProgress
	Off      bool
}

// IsOverdue reports whether the scrub has fallen behind its schedule.
func (a ScrubAge) IsOverdue() bool { return a.Age > a.MaxAge }

// scrubTotals holds the total bytes of closed segments, and the bytes that are left to verify after the scrub
// position `mark`.
type scrubTotals struct {
	mark         datadir.ScrubProgress
	stored, left int64
	oldest       kafka.Timestamp // last append time of the oldest closed segment
}

// countTotals sums the sizes of the closed segments of all open logs, in total and after the scrub position `mark`.
// The second result is false until the broker has opened its logs.
func (b *Repairer) countTotals(mark datadir.ScrubProgress) (scrubTotals, bool) {
	opened := b.host.LastImage() != nil
	stock := scrubTotals{mark: mark, oldest: math.MaxInt64}
	reached := datadir.ScrubSpot{TopicPartition: mark.At.TopicPartition}
	for _, p := range b.partitions() {
		stored, oldest := p.Log().Sealed(log.ScrubPlace{})
		stock.stored, stock.oldest = stock.stored+stored, min(stock.oldest, oldest)
		switch order := compareSpots(datadir.ScrubSpot{TopicPartition: topicPartition(p)}, reached); {
		case order > 0:
			stock.left += stored
		case order == 0:
			left, _ := p.Log().Sealed(mark.At.ScrubPlace)
			stock.left += left
		}
	}
	return stock, opened
}

func (b *Repairer) scrubPace(stored int64) scrubPace {
	settings := b.host.Settings()
	return scrubPace{limit: settings.ScrubBytesPerSecond, interval: settings.ScrubInterval, stored: stored}
}

// ScrubAge returns the progress of the scrub. The second result is false until the logs are open. ScrubAge does not
// wait for the disk, so the age keeps growing while the scrub is blocked on I/O.
func (b *Repairer) ScrubAge() (ScrubAge, bool) {
	stock := b.lastTotals.Load()
	if stock == nil {
		first, opened := b.countTotals(b.savedProgress)
		if !opened {
			return ScrubAge{}, false
		}
		stock = &first
	}
	pace, now := b.scrubPace(stock.stored), b.o.Env.Clock.Now()
	a := ScrubAge{MaxAge: pace.maxAge(), Stored: stock.stored, Left: stock.left, Progress: stock.mark, Off: pace.limit == 0}
	if stock.stored > 0 {
		a.Age = max(0, now.Sub(time.UnixMilli(int64(max(stock.mark.Proven, stock.oldest)))))
	}
	return a, true
}

// loadProgress returns the scrub progress that the previous process stored. Progress that is unreadable is
// discarded. So is progress with a start time in the future, which came from a wrong clock.
func (b *Repairer) loadProgress() datadir.ScrubProgress {
	mark, err := b.o.Dir.Runs().Scrub()
	if err != nil {
		b.o.Log.Warn("cannot read how far the scrub has come; it begins anew", "error", err)
	}
	if err != nil || time.UnixMilli(int64(mark.Began)).After(b.o.Env.Clock.Now()) {
		return datadir.ScrubProgress{}
	}
	return mark
}
