package records

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// intake takes no job ahead. A poll that empties the client's buffer may start another fetch before it returns, and
// nobody would renew the lock of that job. So a job is taken as it enters the buffer, and stays there until it is answered.
type intake struct {
	mu      sync.Mutex
	jobs    []*kgo.Record
	endPoll func() // returns when the poll has
}

// OnFetchRecordBuffered implements kgo.HookFetchRecordBuffered.
func (in *intake) OnFetchRecordBuffered(r *kgo.Record) {
	in.mu.Lock()
	in.jobs = append(in.jobs, r)
	endPoll := in.endPoll
	in.mu.Unlock()
	if endPoll != nil {
		endPoll()
	}
}

// next returns up to so many jobs, or polls once and returns the errors of that. The records of a poll have been answered before.
func (in *intake) next(ctx context.Context, cl *kgo.Client, most int) ([]*kgo.Record, []kgo.FetchError) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan struct{})
	defer close(ended)
	if in.mayPoll(func() { cancel(); <-ended }) {
		faults := cl.PollFetches(ctx).Errors()
		return nil, slices.DeleteFunc(faults, func(e kgo.FetchError) bool { return errors.Is(e.Err, context.Canceled) })
	}
	for cl.BufferedFetchRecords() == 0 && ctx.Err() == nil { // the client counts a fetch as soon as the hook has had its last record
		runtime.Gosched()
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	taken := in.jobs[:min(most, len(in.jobs))]
	in.jobs = in.jobs[len(taken):]
	return taken, nil
}

// mayPoll reports whether no job waits. The next one then ends the poll.
func (in *intake) mayPoll(end func()) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.jobs) > 0 {
		return false
	}
	in.endPoll = end
	return true
}
