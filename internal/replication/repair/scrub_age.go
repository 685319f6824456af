package repair

import (
	"math"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/storage/datadir"
	"holdfast/internal/storage/log"
)

// ScrubAge says for how long rot in a closed segment may have gone unseen.
type ScrubAge struct {
	// Age is the longest time for which one may not have been compared with its checksums, or written. AgeMost is what it may be.
	Age, AgeMost time.Duration
	// Stored are the bytes of closed segments, and Left those that the pass under way has before it.
	Stored, Left int64
	// Mark is how the scrub stands.
	Mark datadir.ScrubMark
	Off  bool
}

// IsOverdue reports whether the scrub does not keep up.
func (a ScrubAge) IsOverdue() bool { return a.Age > a.AgeMost }

// scrubStock is what the logs have for a scrub that has come to a mark.
type scrubStock struct {
	mark         datadir.ScrubMark
	stored, left int64
	oldest       kafka.Timestamp // when the oldest closed segment was last appended to
}

// takeStock looks at every log. It is false while they are not open yet.
func (b *Repairer) takeStock(mark datadir.ScrubMark) (scrubStock, bool) {
	opened := b.host.LastImage() != nil
	stock := scrubStock{mark: mark, oldest: math.MaxInt64}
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

// ScrubAge is false while the logs are not open, and so nothing is known. It does not wait for the disk, and the age grows while
// the scrub does.
func (b *Repairer) ScrubAge() (ScrubAge, bool) {
	stock := b.scrubStock.Load()
	if stock == nil {
		first, opened := b.takeStock(b.scrubMark)
		if !opened {
			return ScrubAge{}, false
		}
		stock = &first
	}
	pace, now := b.scrubPace(stock.stored), b.o.Env.Clock.Now()
	a := ScrubAge{AgeMost: pace.ageMost(), Stored: stock.stored, Left: stock.left, Mark: stock.mark, Off: pace.limit == 0}
	if stock.stored > 0 {
		a.Age = max(0, now.Sub(time.UnixMilli(int64(max(stock.mark.Proven, stock.oldest)))))
	}
	return a, true
}

// readScrubMark is where the run before has stopped. Times that lie ahead were a wrong clock's, and prove nothing.
func (b *Repairer) readScrubMark() datadir.ScrubMark {
	mark, err := b.o.Dir.Runs().Scrub()
	if err != nil {
		b.o.Log.Warn("cannot read how far the scrub has come; it begins anew", "error", err)
	}
	if err != nil || time.UnixMilli(int64(mark.Began)).After(b.o.Env.Clock.Now()) {
		return datadir.ScrubMark{}
	}
	return mark
}
