package drop

import "time"

// recent is a bounded table whose rows end by themselves when they are not updated. The zero value is empty.
type recent[K comparable, V any] struct {
	rows  map[K]*recentRow[V]
	quota rowQuota
}

type recentRow[V any] struct {
	value V
	owner Owner
	ends  time.Time
}

// touch returns the value of a row for an update, and keeps the row for the time `keep`. The value is zero if the row
// is new or had ended. touch returns nil if the owner has no room for a new row.
func (t *recent[K, V]) touch(key K, o Owner, now time.Time, keep time.Duration) *V {
	row := t.rows[key]
	switch {
	case row == nil && !t.quota.admits(o, storedLimits):
		return nil
	case row == nil:
		if t.rows == nil {
			t.rows = map[K]*recentRow[V]{}
		}
		row = &recentRow[V]{owner: o}
		t.rows[key] = row
		t.quota.take(o)
	case now.After(row.ends):
		row.value = *new(V)
	}
	row.ends = now.Add(keep)
	return &row.value
}

// expire removes the rows that have ended, and the rows for which isOver returns true.
func (t *recent[K, V]) expire(now time.Time, isOver func(K) bool) {
	for key, row := range t.rows {
		if now.After(row.ends) || isOver(key) {
			delete(t.rows, key)
			t.quota.release(row.owner)
		}
	}
}

// Period is the time from the first to the last of a series of events.
type Period struct {
	First time.Time `json:"first"`
	Last  time.Time `json:"last"`
}

// include extends the period, which may be zero, so that it covers another period.
func (p *Period) include(more Period) {
	if p.First.IsZero() || more.First.Before(p.First) {
		p.First = more.First
	}
	if more.Last.After(p.Last) {
		p.Last = more.Last
	}
}
