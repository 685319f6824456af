package record

import "errors"

// Budget limits the memory that goroutines use at once. membudget.Budget implements it, and explains the methods.
type Budget interface {
	Acquire(bytes int)
	TryGrow(held, more int) bool
	Release(bytes int)
}

// Like the pools of codecs, the budgets belong to the process. Nil means no limit. A holder of searchBudget may wait
// for decompressionBudget, but not the other way round.
var decompressionBudget, searchBudget Budget

// SetBudgets limits the memory for batches that are decompressed whole, and for the stored batches that FirstFrom
// reads. It must be called before any other use of the package. Iterate and Decompress are not limited, because their
// callers keep the result.
func SetBudgets(decompression, search Budget) {
	decompressionBudget, searchBudget = decompression, search
}

// unreservedMax is the most memory that one call uses without asking a budget, so that ordinary batches never wait.
const unreservedMax = 2 << 20

// errNoMemory: a reservation could not grow without a wait.
var errNoMemory = errors.New("no memory without a wait")

// reservation is what one call holds of a budget. Its zero value has no budget, and grants everything.
type reservation struct {
	from Budget
	held int
}

// await waits until at least `bytes` are held. It gives back what it holds while it waits, so the caller must have
// dropped that memory.
func (r *reservation) await(bytes int) {
	if r.covers(bytes) {
		return
	}
	r.release()
	r.from.Acquire(bytes)
	r.held = bytes
}

// tryGrow is await for a caller that keeps its memory. It reports false where it would have to wait.
func (r *reservation) tryGrow(bytes int) bool {
	if r.covers(bytes) {
		return true
	}
	more := bytes + bytes/4 - r.held
	if !r.from.TryGrow(r.held, more) {
		return false
	}
	r.held += more
	return true
}

func (r *reservation) covers(bytes int) bool {
	return bytes <= max(r.held, unreservedMax) || r.from == nil
}

func (r *reservation) release() {
	if r.held > 0 {
		r.from.Release(r.held)
		r.held = 0
	}
}
