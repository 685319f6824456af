package session

import "time"

// newsWait is how long a follower's fetch waits for records before it is answered
// with a high watermark that has moved. Answered at once it would be under way when
// the next write comes, which would wait for its return; and each write would cost
// two fetches of every follower instead of one. Nothing that is acknowledged waits
// for what a follower knows of the high watermark.
const newsWait = 5 * time.Millisecond

// Wait decides how long a fetch is kept that finds too little. It keeps nobody waiting itself.
type Wait struct {
	follower           bool
	received, deadline time.Time
	newsAt             time.Time // until then only records are worth an answer; zero: everything is
}

// NewWait is that of a request which may be kept for so long. follower: a broker fetches for its
// own replicas.
func NewWait(received time.Time, most time.Duration, follower bool) Wait {
	w := Wait{follower: follower, received: received, deadline: received.Add(most)}
	if follower {
		w.newsAt = received.Add(newsWait)
	}
	return w
}

// RecordsOnly reports whether the fetch leaves a moved high watermark for later.
func (w *Wait) RecordsOnly() bool { return !w.newsAt.IsZero() }

// Deadline is when the fetch is answered at the latest.
func (w *Wait) Deadline() time.Time { return w.deadline }

// Until is when the fetch is looked at again, if nothing happens before.
func (w *Wait) Until() time.Time {
	if w.RecordsOnly() && w.newsAt.Before(w.deadline) {
		return w.newsAt
	}
	return w.deadline
}

// Over is asked when that time has come. True: the fetch is answered with what there is. False:
// a moved high watermark is worth an answer from here on, and it is looked at again.
func (w *Wait) Over(now time.Time) bool {
	if !w.RecordsOnly() || now.Before(w.newsAt) || !now.Before(w.deadline) {
		return true
	}
	w.newsAt = time.Time{}
	return false
}

// Look is what one look at the partitions of a fetch has found.
type Look struct {
	Bytes  int  // of records
	Failed bool // there is an error to tell
	Open   bool // there are records that are not committed yet
	Short  bool // there are committed records that the reply does not take, however long it waits
	news   bool // a follower learns of something
	later  bool // of a high watermark, which may wait for records to come
}

// Found adds what there is to say of a partition. known: the client knows all of it.
func (w *Wait) Found(l *Look, p *Partition, a Answer) (known bool) {
	known, butHighWatermark := p.Knows(a)
	if w.follower && !known {
		later := butHighWatermark && w.RecordsOnly()
		l.later, l.news = l.later || later, l.news || !later
	}
	return known
}

// Enough reports whether the fetch is answered after a look: with so many bytes of records at
// least, or with something that cannot wait.
func (w *Wait) Enough(l *Look, least int) bool {
	if l.Bytes >= least || l.Short && l.Bytes > 0 || l.Failed || l.news || w.deadline.Equal(w.received) {
		return true
	}
	if !l.later && !l.Open { // no high watermark moves before there are records
		w.newsAt = time.Time{}
	}
	return false
}
