package fetcher

import (
	"context"
	"sync"
	"time"

	"holdfast/internal/platform/clock"
	"holdfast/internal/protocol/kafka"
	"holdfast/internal/replication/partition"
)

// place is where a follower is.
type place uint8

const (
	waiting   place = iota // for the session to take it, or for its time
	inSession              // in the session
	beside                 // being fetched beside the session
	cutting                // its log is being cut or trimmed
	offline                // it takes nothing any more, for this epoch at least
	gone                   // it is not fetched from this leader any more
)

// follower is one partition that is fetched. Its leader's mu guards what follows
// the first group.
type follower struct {
	p      *partition.Partition
	id     kafka.TopicIDPartition
	leader *leader

	place  place
	listed bool // in leader.waiting
	// due is when a waiting follower is fetched again; the session takes a calm one
	// before its time.
	due       time.Time
	calm      bool
	failures  int  // in a row
	quick     int  // answers with records in a row, beside the session
	busy      bool // the last answer of the session had many of its records; see partitionBytes
	moved     bool // it comes from another session, and has had no answer in this one
	dirty     bool // in leader.dirty
	cached    bool // in page-cache mode, and in leader.cached
	confirmed confirmed
	// outOfTouch is what the partition was told last.
	outOfTouch bool
	// again is when what the leader was not ready to hear is told again, zero: it is not.
	again time.Time
	// sent is the position that the session asked for last. registered says that the
	// leader's side of the session has it, left that it is none of the session's
	// partitions any more all the same.
	sent             partition.FetchPosition
	registered, left bool
}

// How long a follower waits after an answer that is an error, doubling from first
// to most; and how soon one that is fetched beside the session is looked at again
// when nothing came.
const (
	backoffFirst = 5 * time.Millisecond
	backoffMost  = 500 * time.Millisecond
	asideEvery   = 5 * time.Millisecond
	// asideQuick is how many answers with records are followed at once by the next
	// fetch. Then a pause, in which the session can take the partition over.
	asideQuick = 8
)

func backoff(failures int) time.Duration {
	return min(backoffMost, backoffFirst<<min(max(failures-1, 0), 16))
}

// leader is one fetch session with a broker, and the partitions that belong to it.
type leader struct {
	f *Fetcher
	sessionKey
	size   int // the number of its followers; Fetcher.mu guards it
	ctx    context.Context
	cancel context.CancelFunc

	session, aside, progress Lane

	mu struct {
		sync.Mutex
		followers map[kafka.TopicIDPartition]*follower
		waiting   []*follower // those that wait, and some that did
		touched   []*follower // in the session, and answered by the last fetch
		cached    int         // how many are in page-cache mode
		parked    bool        // the session's fetch is at the leader
		beside    bool        // so is one beside the session
		hurries   bool        // the session's fetch returns soon, to take over those that are fetched beside it
		leaving   []*follower // registered, and not in the session any more
		dirty     []*follower // have progress to report
		again     []*follower // will have, though it is known: the leader was not ready
		hushed    bool        // the next fetch of the session, which comes at once, reports it
		cuts      []cut
		cutters   int
		touch     leaderContact
		loan      loan
		err       error // of the last fetch
	}
}

// newLeader makes a leader whose lanes nobody drives yet.
func newLeader(f *Fetcher, key sessionKey) *leader {
	l := &leader{f: f, sessionKey: key}
	l.ctx, l.cancel = context.WithCancel(f.ctx)
	l.mu.followers = make(map[kafka.TopicIDPartition]*follower)
	l.mu.touch = leaderContact{lastResponse: l.clock().Now(), outside: make(map[*follower]time.Time)}
	lane := func(s steps) Lane { return Lane{l: l, steps: s, wake: func() {}} }
	l.session, l.progress = lane(&session{l: l, window: windowFirst}), lane(&progress{l: l})
	l.aside = lane(&aside{l: l, asked: make(map[*follower]partition.FetchPosition)})
	return l
}

func (l *leader) clock() clock.Clock { return l.f.o.Clock }

// repay ends the loan of a session that asks nothing.
func (l *leader) repay() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.f.budget.repay(&l.mu.loan)
}

// pokeLanes wakes who fetches: somebody waits to be fetched.
func (l *leader) pokeLanes() {
	l.session.wake()
	l.aside.wake()
}

func (l *leader) add(n *follower) {
	l.mu.Lock()
	l.mu.followers[n.id] = n
	l.countLocked(n, n.p.IsPageCached())
	l.waitLocked(n, time.Time{}, false)
	l.mu.Unlock()
	l.pokeLanes()
}

func (l *leader) remove(n *follower) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.mu.followers, n.id)
	l.countLocked(n, false)
	l.leaveLocked(n)
	n.place = gone
	delete(l.mu.touch.outside, n)
	n.setOutOfTouch(false)
}

// renew has a follower fetched at once, whatever it waited for: it has entered
// another epoch, or somebody thinks that it has.
func (l *leader) renew(n *follower) {
	pos, ok := n.p.FetchPosition()
	l.mu.Lock()
	if n.place != gone {
		l.countLocked(n, n.p.IsPageCached())
	}
	switch {
	case n.place == inSession && ok && pos.Epoch == n.sent.Epoch:
	case n.place == inSession, n.place == offline, n.place == waiting:
		n.failures = 0
		l.waitLocked(n, time.Time{}, false)
	default:
		n.failures = 0 // it comes back by itself
	}
	l.mu.Unlock()
	l.pokeLanes()
}

// leaveLocked takes a follower out of the session.
func (l *leader) leaveLocked(n *follower) {
	if n.registered && !n.left {
		n.left = true
		l.mu.leaving = append(l.mu.leaving, n)
	}
}

// waitLocked lets a follower wait until due. calm says that nothing is wrong.
func (l *leader) waitLocked(n *follower, due time.Time, calm bool) {
	if n.place == gone {
		return
	}
	l.leaveLocked(n)
	l.mu.touch.leftSession(n, l.clock().Now())
	n.place, n.due, n.calm = waiting, due, calm
	if !n.listed {
		n.listed = true
		l.mu.waiting = append(l.mu.waiting, n)
	}
}

// punishLocked lets a follower wait after an error, longer each time.
func (l *leader) punishLocked(n *follower, now time.Time) {
	n.failures++
	l.waitLocked(n, now.Add(backoff(n.failures)), false)
}

// takeLocked takes the followers that may be fetched now out of the waiting ones.
// hurried takes the calm ones, too.
func (l *leader) takeLocked(now time.Time, hurried bool) (ready []*follower) {
	rest := l.mu.waiting[:0]
	for _, n := range l.mu.waiting {
		switch {
		case n.place != waiting:
			n.listed = false
		case hurried && n.calm || !n.due.After(now):
			n.place, n.listed = beside, false // until the caller says where
			ready = append(ready, n)
		default:
			rest = append(rest, n)
		}
	}
	clear(l.mu.waiting[len(rest):])
	l.mu.waiting = rest
	return ready
}

// nextLocked is how long until the next waiting follower may be fetched.
func (l *leader) nextLocked(now time.Time) time.Duration {
	next := noHurry
	for _, n := range l.mu.waiting {
		if n.place == waiting {
			next = min(next, max(0, n.due.Sub(now)))
		}
	}
	return next
}

// anyInSessionLocked reports whether the session watches any partition.
func (l *leader) anyInSessionLocked() bool {
	for _, n := range l.mu.followers {
		if n.place == inSession {
			return true
		}
	}
	return false
}

// countLocked counts a follower among those in page-cache mode. Whenever its settings change, it
// is told to follow once more.
func (l *leader) countLocked(n *follower, cached bool) {
	if n.cached == cached {
		return
	}
	if n.cached = cached; cached {
		l.mu.cached++
	} else {
		l.mu.cached--
	}
}

// anyCached reports whether a partition is in page-cache mode.
func (l *leader) anyCached() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.mu.cached > 0
}

// noHurry is how long one waits who waits for nothing in particular.
const noHurry = time.Minute

// positionLocked asks a follower what it wants. One that wants nothing waits, or is
// offline.
func (l *leader) positionLocked(n *follower, now time.Time) (partition.FetchPosition, bool) {
	pos, ok := n.p.FetchPosition()
	if pos.Pushed { // the leader may not have heard the last report on that stream
		n.p.Pushes().ResetReporter()
		l.reportLocked(n)
		l.progress.wake()
	}
	switch {
	case ok && pos.Pause > 0:
		l.waitLocked(n, now.Add(pos.Pause), false)
		return pos, false
	case ok:
		return pos, true
	case n.p.Err() != nil:
		l.leaveLocked(n)
		n.place = offline
	default: // it has been told to do something else, and so will be this package
		l.punishLocked(n, now)
	}
	return pos, false
}

func (l *leader) describe() Following {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := Following{Leader: l.id, Partitions: len(l.mu.followers), Err: l.mu.err}
	for _, n := range l.mu.followers {
		switch n.place {
		case inSession:
			d.InSession++
		case offline:
			d.Offline++
		}
	}
	return d
}
