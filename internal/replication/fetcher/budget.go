package fetcher

import "sync"

// budget bounds what all leaders together are asked for at once, and so the memory of their answers. Half of it is divided evenly
// among their lanes, so that a leader with which this broker is in sync never waits for one that it catches up with. The other half
// is lent to the sessions whose last answers were large. A batch that is larger than what was asked for comes whole.
type budget struct {
	total int

	mu        sync.Mutex
	leaders   int
	borrowers int
	lent      int
}

const (
	budgetDefault = 64 << 20
	// leastAsked is what a lane may ask for, however many leaders there are.
	leastAsked = 64 << 10
)

// loan is what one session has of the second half.
type loan struct {
	isOpen bool
	bytes  int
}

func (b *budget) countLeaders(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.leaders = n
}

// own is what each of a leader's two lanes for records may ask for without a loan.
func (b *budget) own() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ownLocked()
}

func (b *budget) ownLocked() int { return max(leastAsked, b.total/4/max(1, b.leaders)) }

// renew returns what a session may ask for next, up to most, after an answer with so many bytes.
func (b *budget) renew(x *loan, answered, most int) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.repayLocked(x)
	own := min(most, b.ownLocked())
	if answered < own/2 {
		return own
	}
	b.borrowers++
	*x = loan{isOpen: true, bytes: min(most-own, b.total/2/b.borrowers, b.total/2-b.lent)}
	b.lent += x.bytes
	return own + x.bytes
}

func (b *budget) repay(x *loan) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.repayLocked(x)
}

func (b *budget) repayLocked(x *loan) {
	if x.isOpen {
		b.borrowers--
	}
	b.lent -= x.bytes
	*x = loan{}
}
