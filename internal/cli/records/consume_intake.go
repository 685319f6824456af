package records

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// intake keeps a share consumer from acquiring records ahead. A poll that empties the client's buffer may start
// another fetch, whose acquisition locks would not be renewed. So intake takes each record from a hook as it enters
// the buffer, and leaves it buffered until it is acknowledged.
type intake struct {
	mu      sync.Mutex
	records []*kgo.Record
	endPoll func() // endPoll cancels the current poll and waits until it has returned.
}

// OnFetchRecordBuffered implements kgo.HookFetchRecordBuffered.
func (in *intake) OnFetchRecordBuffered(r *kgo.Record) {
	in.mu.Lock()
	in.records = append(in.records, r)
	endPoll := in.endPoll
	in.mu.Unlock()
	if endPoll != nil {
		endPoll()
	}
}

// next returns up to `most` waiting records. If there are none, it polls once and returns only that poll's errors;
// any records that the poll drains have already been acknowledged.
func (in *intake) next(ctx context.Context, cl *kgo.Client, most int) ([]*kgo.Record, []kgo.FetchError) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan struct{})
	defer close(ended)
	if in.mayPoll(func() { cancel(); <-ended }) {
		faults := cl.PollFetches(ctx).Errors()
		return nil, slices.DeleteFunc(faults, func(e kgo.FetchError) bool { return errors.Is(e.Err, context.Canceled) })
	}
	// Wait until the fetch is complete: the client counts it as buffered only after the hook has seen its last
	// record.
	for cl.BufferedFetchRecords() == 0 && ctx.Err() == nil {
		runtime.Gosched()
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	taken := in.records[:min(most, len(in.records))]
	in.records = in.records[len(taken):]
	return taken, nil
}

// mayPoll reports whether no record is waiting. If so, it registers `end`, which the next arriving record calls to
// end the poll.
func (in *intake) mayPoll(end func()) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.records) > 0 {
		return false
	}
	in.endPoll = end
	return true
}
