package fetcher

import (
	"time"

	"holdfast/internal/cluster/peer"
	"holdfast/internal/protocol/kafka"
)

// Lane is one way on which a leader is asked, one request at a time. It decides and
// sends nothing: its driver calls Next, sends what that says, and hands the answer to
// Take, until the lane is over.
type Lane struct {
	l     *leader
	steps steps
	until time.Time // it rests
	wake  func()    // has Next called again. It never waits.
}

// steps are what the lanes do in their own ways.
type steps interface {
	// next is as Lane.Next.
	next(now time.Time) (ask *Ask, rest time.Duration)
	// take takes an answer over; err: there is none. The lane rests for so long then,
	// whatever there is to do.
	take(err error) (rest time.Duration)
}

// Ask is a request to a leader. What it refers to is used again for the next one of its lane.
type Ask struct {
	peer.Call
	// Limit is how long the answer may take.
	Limit time.Duration
	// Parks says that the leader may hold the request back, and with it whatever comes
	// after it on the same connection.
	Parks bool
	// Bytes is how many bytes of records it asks for at most.
	Bytes int
}

// Driver runs lanes. The real one has a goroutine for each; the seeded world has none.
type Driver interface {
	// Drive has a lane driven. wake ends its rest and never waits.
	Drive(*Lane) (wake func())
	// Begin has work done that may wait for the disk. It never waits itself.
	Begin(work func())
}

// Leader is who is asked.
func (a *Lane) Leader() kafka.BrokerID { return a.l.id }

// Over reports whether nothing is fetched from the leader any more.
func (a *Lane) Over() bool { return a.l.ctx.Err() != nil }

// Next is what to ask the leader now. Nil: nothing, for as long as it says or until the
// lane is woken.
func (a *Lane) Next() (ask *Ask, rest time.Duration) {
	now := a.l.clock().Now()
	if rest = a.until.Sub(now); rest > 0 {
		return nil, rest
	}
	return a.steps.next(now)
}

// Take takes over what became of the last request: its response is filled in, or err
// says why it is not.
func (a *Lane) Take(err error) {
	if rest := a.steps.take(err); rest > 0 {
		a.until = a.l.clock().Now().Add(rest)
	}
}
