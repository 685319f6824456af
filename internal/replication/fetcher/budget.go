package fetcher

import "sync"

// budget limits the total bytes that this broker's replica fetches request at once, and thus the memory for the
// responses. Half is divided evenly among the fetch sessions, so that one session never waits for a catch-up
// in another. The other half is lent to the sessions whose last response was large. A batch that exceeds
// the requested size is still returned whole.
type budget struct {
	total int

	mu        sync.Mutex
	sessions  int
	borrowers int
	lent      int
}

const (
	budgetDefault = 64 << 20
	// fetchBytesMin is the size that a fetch may always request, however many sessions share the budget.
	fetchBytesMin = 64 << 10
)

// budgetIn returns budgetDefault, or a sixteenth of a container's memory if that is less. 0 means no container.
func budgetIn(memory int64) int {
	if memory <= 0 {
		return budgetDefault
	}
	return int(min(budgetDefault, memory/16))
}

// loan is the number of bytes that one fetch session has borrowed from the shared half of the budget.
type loan struct {
	isOpen bool
	bytes  int
}

func (b *budget) setSessionCount(n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sessions = n
}

// baseShare returns how many bytes a session, and the fetch beside it, may each request without borrowing.
func (b *budget) baseShare() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.baseShareLocked()
}

func (b *budget) baseShareLocked() int { return max(fetchBytesMin, b.total/4/max(1, b.sessions)) }

// renew repays the session's loan and returns the size limit for its next fetch, at most `most`. The session
// borrows again if its last response, of `received` bytes, was large.
func (b *budget) renew(x *loan, received, most int) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.repayLocked(x)
	own := min(most, b.baseShareLocked())
	if received < own/2 {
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
