package meta

import (
	"fmt"
	"math"
	"slices"
	"time"

	"holdfast/internal/protocol/bin"
	"holdfast/internal/protocol/kafka"
)

const (
	hoursPerDay = 24
	// spentHoursMax is the number of hours that can be within a day of one time, before and after it.
	spentHoursMax = 2*hoursPerDay + 1
)

// BalanceSpending is the metadata record of the bytes that continuous balancing has begun to copy, by hour. It lets
// the daily budget outlive a change of controller. Each record replaces the previous one.
type BalanceSpending struct {
	Hours []SpentHour
}

// SpentHour is the size of the reassignments that continuous balancing started in one hour.
type SpentHour struct {
	Hour  int64 // Hour counts the hours since the Unix epoch.
	Bytes int64
}

// Kind implements Record.
func (*BalanceSpending) Kind() Kind { return KindBalanceSpending }

func (*BalanceSpending) version() uint8 { return 1 }

func (s *BalanceSpending) body(dst []byte) []byte {
	dst = bin.AppendUvarint(dst, uint32(len(s.Hours)))
	for _, h := range s.Hours {
		dst = bin.AppendUvarlong(bin.AppendUvarlong(dst, uint64(h.Hour)), uint64(h.Bytes))
	}
	return dst
}

func decodeBalanceSpending(_ uint8, r *bin.Reader) *BalanceSpending {
	s := &BalanceSpending{}
	for range count(r, spentHoursMax, 2) {
		s.Hours = append(s.Hours, SpentHour{Hour: natural(r), Bytes: natural(r)})
	}
	return s
}

// String describes the record on one line.
func (s *BalanceSpending) String() string {
	return fmt.Sprintf("continuous balancing has spent, by hour: %v", s.Hours)
}

// BalanceSpent returns the bytes that continuous balancing has begun to copy in the hour of `now` and in the 24
// hours before it.
func (i *Image) BalanceSpent(now kafka.Timestamp) (bytes int64) {
	for _, h := range i.spentAround(now) {
		bytes = addCapped(bytes, h.Bytes)
	}
	return bytes
}

// BalanceSpendingWith returns the record that adds `bytes` at the time `now`, and omits the hours that have expired.
func (i *Image) BalanceSpendingWith(now kafka.Timestamp, bytes int64) *BalanceSpending {
	hours := i.spentAround(now)
	at := slices.IndexFunc(hours, func(h SpentHour) bool { return h.Hour == hourOf(now) })
	if at < 0 {
		at, hours = len(hours), append(hours, SpentHour{Hour: hourOf(now)})
	}
	hours[at].Bytes = addCapped(hours[at].Bytes, bytes)
	return &BalanceSpending{Hours: hours}
}

// spentAround returns a copy of the hours within a day of `now`. Later hours count too, because the previous
// controller's clock may have been ahead. A clock that was wrong by more than a day cannot block the budget.
func (i *Image) spentAround(now kafka.Timestamp) []SpentHour {
	return slices.DeleteFunc(slices.Clone(i.balanceSpent), func(h SpentHour) bool {
		return max(h.Hour-hourOf(now), hourOf(now)-h.Hour) > hoursPerDay
	})
}

func hourOf(at kafka.Timestamp) int64 { return max(int64(at), 0) / time.Hour.Milliseconds() }

// addCapped adds two numbers that are not negative, without overflow.
func addCapped(a, b int64) int64 { return a + min(b, math.MaxInt64-a) }

func (a *applier) applyBalanceSpending(r *BalanceSpending) error {
	a.next.balanceSpent = r.Hours
	return nil
}
