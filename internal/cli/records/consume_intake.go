package records

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// intake takes jobs one at a time. A poll that empties the client's buffer may start another fetch before it returns, and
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

// next returns a job, or polls once and returns the errors of that. The records of a poll have been answered before.
func (in *intake) next(ctx context.Context, cl *kgo.Client) ([]*kgo.Record, []kgo.FetchError) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan struct{})
	defer close(ended)
	in.mu.Lock()
	taken := in.jobs[:min(1, len(in.jobs))]
	in.jobs = in.jobs[len(taken):]
	in.endPoll = func() {
		cancel()
		<-ended
	}
	in.mu.Unlock()
	if len(taken) > 0 {
		return taken, nil
	}
	return nil, slices.DeleteFunc(cl.PollFetches(ctx).Errors(), func(e kgo.FetchError) bool { return errors.Is(e.Err, context.Canceled) })
}
