package usage

import (
	"cmp"
	"slices"
	"time"

	"holdfast/internal/protocol/kafka"
	"holdfast/internal/security/quota"
)

// ReportMax is the maximum number of accounts in a broker's usage report. The accounts with the highest usage are
// reported.
const ReportMax = 1_000

// Report is the recent usage of one account on one broker.
type Report struct {
	ID ID
	quota.Use
}

// Report returns this broker's usage per second since the last call, to be sent to the other brokers. `brokers` is
// the number of brokers, including this broker.
func (b *Tracker) Report(brokers int, now time.Time) (list []Report) {
	b.brokers.Store(int64(brokers))
	b.mu.Lock()
	defer b.mu.Unlock()
	passed := 1.0
	if !b.reported.IsZero() {
		passed = max(passed, now.Sub(b.reported).Seconds())
	}
	b.reported = now
	for id, a := range b.accounts {
		if use, ok := a.takeUnreported(); ok {
			use.Consumed /= passed
			list = append(list, Report{id, use})
		}
	}
	slices.SortFunc(list, func(x, y Report) int { return cmp.Compare(y.Consumed, x.Consumed) })
	return list[:min(len(list), ReportMax)]
}

// takeUnreported returns and resets the usage since the last call. `ok` is false if there was no usage, or if the
// quota applies per broker and is not reported.
func (a *Account) takeUnreported() (use quota.Use, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	use, a.unreported = a.unreported, quota.Use{}
	return use, a.brokers != nil && use != quota.Use{}
}

// Receive applies the usage report of another broker. It ignores accounts that do not exist on this broker.
func (b *Tracker) Receive(from kafka.BrokerID, reports []Report, now time.Time) {
	for _, r := range reports {
		b.mu.Lock()
		a := b.accounts[r.ID]
		b.mu.Unlock()
		if a != nil {
			a.recordPeer(peerUsage{from, r.Use, now})
		}
	}
}

func (a *Account) recordPeer(h peerUsage) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if i := slices.IndexFunc(a.peers, func(o peerUsage) bool { return o.from == h.from }); i >= 0 {
		a.peers[i] = h
	} else {
		a.peers = append(a.peers, h)
	}
}
